"""hexr_llm keeps its connections, and nothing else, between calls."""

from __future__ import annotations

import asyncio
import gc
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any
from unittest.mock import MagicMock

import pytest
import trio
import uvloop

from hexr import AsyncVaultClient, VaultClient, async_hexr_llm, hexr_agent, hexr_llm
from hexr._sync import llm_client

from .conftest import PROVIDERS, BecomeFn, eventually
from .fakes import Provider, certified, provider
from .test_processes import in_child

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
def test_calls_share_a_connection_but_no_key_or_cookie(vault: VaultClient, server: Provider, name: str) -> None:
    hexr_llm(**question(server, name))
    vault.put("KEY", "sk-second")
    hexr_llm(**question(server, name))
    headers = str(server.requests[1].headers)
    assert connections(server) == [0, 0]
    assert [word in headers for word in ("sk-second", "sk-first", "cookie")] == [True, False, False]


def test_roles_share_no_connection(server: Provider, become: BecomeFn, agent: str) -> None:
    become(f"{agent}/reader,{agent}/writer")
    tenant, name = agent.split("/")
    for role in ("reader", "writer") * 2:
        hexr_agent(name, tenant, role)(lambda: hexr_llm(**question(server)))()
    assert connections(server) == [0, 1, 0, 1]


def test_a_child_connects_again_and_leaves_its_parents_connection_open(server: Provider) -> None:
    hexr_llm(**question(server))
    in_child(lambda: hexr_llm(**question(server)).text)
    hexr_llm(**question(server))
    assert connections(server) == [0, 1, 0]


@pytest.mark.parametrize("run", RUNNERS.values(), ids=list(RUNNERS))
def test_each_event_loop_closes_its_own_connection(server: Provider, run: Callable[..., None]) -> None:
    for _ in range(2):
        run(lambda: ask_twice(server))
    assert connections(server) == [0, 0, 1, 1]
    eventually(lambda: len(server.closed) == 2)


@pytest.mark.filterwarnings("ignore::ResourceWarning")
def test_a_loop_that_was_not_shut_down_leaks_no_connection(server: Provider) -> None:
    for _ in range(2):
        loop = asyncio.new_event_loop()
        loop.run_until_complete(ask_twice(server))
        loop.close()
    del loop

    def collected() -> bool:
        gc.collect()
        return len(server.closed) == 2

    eventually(collected)


def test_a_stream_that_nobody_reads_gives_up_its_connection(server: Provider) -> None:
    hexr_llm(**question(server), stream=True)
    eventually(lambda: server.closed)


def test_a_stream_may_be_collected_inside_its_pool(server: Provider) -> None:
    stream = hexr_llm(**question(server), stream=True)
    with ExitStack() as inside:
        for pool in llm_client._pools._pools.values():
            inside.enter_context(pool.transport._pool._optional_thread_lock)
        del stream
    eventually(lambda: server.closed)


def test_a_stubbed_library_sends_nothing(server: Provider, monkeypatch: pytest.MonkeyPatch) -> None:
    hexr_llm(**question(server))
    monkeypatch.setitem(sys.modules, "openai", stub := MagicMock())
    hexr_llm(**question(server), stream=True)
    assert stub.OpenAI.called and len(server.requests) == 1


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
    assert connections(proxy)[-1] == connections(proxy)[-2]


def test_a_mocked_vault_needs_no_identity() -> None:
    vault = MagicMock()
    vault.get.return_value = vault.get_secret.return_value.reveal.return_value = "sk-mocked"
    with provider() as server:
        hexr_llm(**question(server), vault=vault)
    assert server.requests[0].headers["authorization"] == "Bearer sk-mocked"
