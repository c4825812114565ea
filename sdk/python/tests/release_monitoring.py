"""Roles beside the real Sentry, OpenTelemetry and ddtrace, which wrap the same threads and pools as the SDK.

`make test-frameworks` installs them and runs this file.
"""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from .crew import crew as crew
from .fakes import provider

# Each of these starts a trace, and defines trace_id(). None has a server to report to.
SENTRY = """
import sentry_sdk
sentry_sdk.init(auto_enabling_integrations=False)
trace_id = lambda: sentry_sdk.get_traceparent().partition("-")[0]
"""
OPENTELEMETRY = """
from opentelemetry import context, trace
from opentelemetry.instrumentation.threading import ThreadingInstrumentor
from opentelemetry.sdk.trace import TracerProvider
trace.set_tracer_provider(TracerProvider())
ThreadingInstrumentor().instrument()
context.attach(trace.set_span_in_context(trace.get_tracer("test").start_span("test")))
trace_id = lambda: trace.get_current_span().get_span_context().trace_id
"""
DDTRACE = """
import ddtrace.auto
ddtrace.tracer.enabled = False
ddtrace.tracer.trace("test")
trace_id = lambda: ddtrace.tracer.current_trace_context().trace_id
"""
MONITORS = {
    "sentry": SENTRY,
    "opentelemetry": OPENTELEMETRY,
    "ddtrace": DDTRACE,
    "ddtrace as with gevent": "import os; os.environ['DD_UNLOAD_MODULES_FROM_SITECUSTOMIZE'] = 'true'" + DDTRACE,
    "all": DDTRACE + OPENTELEMETRY + SENTRY,
}
NO_REPORTS = dict.fromkeys(
    ("DD_INSTRUMENTATION_TELEMETRY_ENABLED", "DD_REMOTE_CONFIGURATION_ENABLED", "DD_CRASHTRACKING_ENABLED"), "false"
)

SDK = """
from hexr import AsyncVaultClient, IdentityError, hexr_agent, vault
roles = [hexr_agent("roles", "acme", role) for role in ("researcher", "writer")]
roles[0](vault.whoami)()  # the first declared call wraps the threads and pools
"""

EXIT_INSTEAD_OF_HANGING = """
import os, threading, traceback
threading.excepthook = lambda failure: traceback.print_exception(failure.exc_value) or os._exit(1)
"""

THREADS = """
from concurrent.futures import ThreadPoolExecutor

def say_who():
    try:
        print(vault.get("WHO"))
    except IdentityError:
        print("nobody")

def work():
    pool.submit(say_who).result()
    assert pool.submit(trace_id).result() == trace_id()
    for thread in (threading.Thread(target=say_who), threading.Timer(0, say_who)):
        thread.start()
        thread.join()

with ThreadPoolExecutor(1) as pool:
    for as_role in roles:
        as_role(work)()
"""

MODEL = """
import asyncio
from openai import AsyncOpenAI

async def work():
    async with AsyncVaultClient() as client, AsyncOpenAI(api_key=client.provider("WHO")) as model:
        await model.chat.completions.create(model="gpt-4o", messages=[])

for as_role in roles:
    asyncio.run(as_role(work)())
"""


def run(home: Path, start: str, work: str, **env: str) -> str:
    env |= {name: value for name, value in os.environ.items() if name.startswith(("HEXR", "SPIFFE", "PYTHON"))}
    env |= {**NO_REPORTS, "HOME": str(home), "DD_TRACE_AGENT_URL": f"unix://{home}/no-agent"}
    program = start + EXIT_INSTEAD_OF_HANGING + work
    done = subprocess.run([sys.executable, "-c", program], env=env, capture_output=True, text=True, timeout=240)
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.parametrize("order", ["before", "after"])
@pytest.mark.parametrize("monitor", MONITORS)
def test_threads_keep_their_roles_and_traces(tmp_path: Path, monitor: str, order: str) -> None:
    start = MONITORS[monitor] + SDK if order == "before" else SDK + MONITORS[monitor]
    assert run(tmp_path, start, THREADS).split() == ["researcher", "nobody", "nobody", "writer", "nobody", "nobody"]


def test_async_openai_after_sentry(tmp_path: Path) -> None:
    with provider() as model:
        run(tmp_path, SENTRY + SDK, MODEL, OPENAI_BASE_URL=model.url)
    assert [request.headers["authorization"] for request in model.requests] == ["Bearer researcher", "Bearer writer"]
