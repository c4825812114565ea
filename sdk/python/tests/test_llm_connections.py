"""hexr_llm keeps no connection, key or cookie between calls."""

from __future__ import annotations

import asyncio
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any
from unittest.mock import MagicMock

import pytest
import trio
import uvloop

from hexr import AsyncVaultClient, HexrError, VaultClient, async_hexr_llm, hexr_llm
from hexr._startup import ENVIRONMENT

from .conftest import PROVIDERS, eventually
from .fakes import Provider, certified, provider
from .test_leaks import SENTINEL, dump

RUNNERS = {"asyncio": lambda main: asyncio.run(main()), "uvloop": lambda main: uvloop.run(main()), "trio": trio.run}


@pytest.fixture
def server(vault: VaultClient) -> Iterator[Provider]:
    vault.put("KEY", "sk-first")
    with provider() as running:
        yield running


def question(server: Provider, name: str = "openai") -> Any:
    return {"provider": name, "model": "m", "prompt": "Hi", "secret": "KEY", "base_url": server.url}


def connections(server: Provider) -> list[int]:
    return [request.connection for request in server.requests]


async def ask_twice(server: Provider) -> None:
    async with AsyncVaultClient() as vault:
        for _ in range(2):
            await async_hexr_llm(**question(server), vault=vault)


@pytest.mark.parametrize("name", PROVIDERS)
def test_calls_share_no_connection_key_or_cookie(vault: VaultClient, server: Provider, name: str) -> None:
    hexr_llm(**question(server, name))
    vault.put("KEY", "sk-second")
    hexr_llm(**question(server, name))
    headers = str(server.requests[1].headers)
    assert connections(server) == [0, 1]
    eventually(lambda: len(server.closed) == 2)
    assert [word in headers for word in ("sk-second", "sk-first", "cookie")] == [True, False, False]


@pytest.mark.parametrize("run", RUNNERS.values(), ids=list(RUNNERS))
def test_asynchronous_calls_close_their_connections(server: Provider, run: Callable[..., None]) -> None:
    run(lambda: ask_twice(server))
    assert connections(server) == [0, 1]
    eventually(lambda: len(server.closed) == 2)


def test_a_stream_that_nobody_reads_gives_up_its_connection(server: Provider) -> None:
    hexr_llm(**question(server), stream=True)
    eventually(lambda: server.closed)


def test_a_patched_http_client_counts_after_a_call(server: Provider, monkeypatch: pytest.MonkeyPatch) -> None:
    hexr_llm(**question(server))
    monkeypatch.setattr("openai.DefaultHttpxClient", MagicMock(side_effect=RuntimeError))
    with pytest.raises(HexrError, match="RuntimeError"):
        hexr_llm(**question(server))
    assert len(server.requests) == 1


@pytest.mark.parametrize("prompt", ["Hi", [1]], ids=["refused", "invalid"])
def test_no_traceback_shows_the_base_url(server: Provider, monkeypatch: pytest.MonkeyPatch, prompt: Any) -> None:
    """One from `hexrd run` has a password in its path."""
    monkeypatch.setitem(ENVIRONMENT, "OPENAI_BASE_URL", f"{server.url}/{SENTINEL}/api.openai.com/v1")
    server.status = 401
    with pytest.raises(HexrError, match="401|prompt must be") as failed:
        hexr_llm(provider="openai", model="m", prompt=prompt, secret="KEY")
    server.requests.clear()  # they are among this frame's locals
    assert SENTINEL not in dump(failed.value, ours_only=True)


MOCKED_FIRST = """
import sys
from unittest.mock import MagicMock
from hexr import hexr_llm

sys.modules["openai"] = mock = MagicMock(spec=["OpenAI"])
mock.OpenAI().chat.completions.create().choices[0].message.content = "mocked"
print(hexr_llm(provider="openai", model="m", prompt="Hi", secret="KEY", base_url=sys.argv[1]))
"""


def test_a_mocked_library_needs_no_earlier_call(server: Provider) -> None:
    done = subprocess.run([sys.executable, "-c", MOCKED_FIRST, server.url], capture_output=True, text=True, timeout=240)
    assert (done.stdout, done.stderr, server.requests) == ("mocked\n", "", [])


def test_a_stubbed_library_sends_nothing(server: Provider, monkeypatch: pytest.MonkeyPatch) -> None:
    hexr_llm(**question(server))
    with monkeypatch.context() as patch:
        patch.setitem(sys.modules, "openai", stub := MagicMock())
        hexr_llm(**question(server), stream=True)
    assert stub.OpenAI.called and len(server.requests) == 1
    assert hexr_llm(**question(server)).text == "All is well."


FIRST_REQUESTS = """
import asyncio, os, ssl, sys, threading
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider, export
from hexr import AsyncVaultClient, async_hexr_llm, hexr_llm

def report(work):
    print(work, "on the loop" if threading.current_thread() is threading.main_thread() else "in a thread")

class Imports:
    def find_spec(name, *_):
        if name == sys.argv[1] + ".resources":
            report("import")

def load(context, file=None, *args, real=ssl.SSLContext.load_verify_locations, **more):
    if file == os.environ["SSL_CERT_FILE"]:
        report("parse")
    real(context, file, *args, **more)

sys.meta_path.insert(0, Imports)
ssl.SSLContext.load_verify_locations = load
trace.set_tracer_provider(tracers := TracerProvider())
tracers.add_span_processor(export.SimpleSpanProcessor(export.ConsoleSpanExporter(formatter=lambda _: "span\\n")))
question = {"provider": sys.argv[1], "model": "m", "prompt": "Hi", "secret": "KEY"}

async def main():
    async with AsyncVaultClient() as vault:
        await asyncio.gather(*(async_hexr_llm(**question, vault=vault) for _ in range(4)))

asyncio.run(main())
hexr_llm(**question)
hexr_llm(**question)
"""


@pytest.mark.long
@pytest.mark.parametrize("name", ["openai", "anthropic"])
def test_a_process_loads_once_off_the_loop_and_exits_quietly(vault: VaultClient, tmp_path: Path, name: str) -> None:
    vault.put("KEY", "sk-first")
    tls, authority = certified(tmp_path / "tls", [f"api.{name}.com"])
    with provider(tls) as proxy:
        env = {**os.environ, "https_proxy": proxy.url, "no_proxy": "", "SSL_CERT_FILE": str(authority)}
        command = [sys.executable, "-W", "error::ResourceWarning", "-c", FIRST_REQUESTS, name]
        done = subprocess.run(command, env=env, capture_output=True, text=True, timeout=240)
    assert (done.stdout.splitlines(), done.stderr) == (["import in a thread", "parse in a thread", *["span"] * 6], "")


def test_a_mocked_vault_needs_no_identity() -> None:
    vault = MagicMock()
    vault.get.return_value = vault.get_secret.return_value.reveal.return_value = "sk-mocked"
    with provider() as server:
        hexr_llm(**question(server), vault=vault)
    assert server.requests[0].headers["authorization"] == "Bearer sk-mocked"
