"""The async client on several event loops, and on loops other than asyncio's."""

from __future__ import annotations

import asyncio
import gc
import weakref
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import anyio
import pytest
import trio
import uvloop

from hexr import (
    AsyncVaultClient,
    VaultClient,
    _default,
)
from hexr import vault as functions
from hexr._net.wire import CALLS

from .conftest import eventually


@pytest.mark.long
@pytest.mark.usefixtures("patient")
def test_event_loops_in_several_threads(become: Callable[..., str], agent: str) -> None:
    """As of decorated coroutines, which share the process's clients."""
    become(agent)
    functions.put("K", "v")

    async def read() -> list[str]:
        try:
            return [await _default.async_client().get("K") for _ in range(100)]
        finally:
            await _default.async_client().close()

    with ThreadPoolExecutor(4) as threads:
        for values in threads.map(lambda _: asyncio.run(read()), range(4)):
            assert values == ["v"] * 100


def test_one_async_client_over_event_loops(become: Callable[..., str], agent: str) -> None:
    become(agent)
    client = AsyncVaultClient()
    for _ in range(2):
        assert asyncio.run(client.health()) == {"status": "ok"}

    async def close() -> None:
        assert await client.exists("K") is False
        await client.close()

    asyncio.run(close())
    gc.collect()


def test_event_loops_that_take_turns(become: Callable[..., str], agent: str) -> None:
    become(agent)
    client = AsyncVaultClient()
    with asyncio.Runner() as first, asyncio.Runner() as second:
        for runner in (first, second) * 3:
            assert runner.run(client.exists("K")) is False
        second.run(client.close())
    gc.collect()


@pytest.mark.parametrize("run", [trio.run, lambda main: uvloop.run(main())], ids=["trio", "uvloop"])
def test_on_other_loops(become: Callable[..., str], agent: str, run: Callable[..., str]) -> None:
    become(agent)

    async def main() -> str:
        async with AsyncVaultClient(cache_ttl=600) as client:
            await client.put("K", "v")
            await client.get("K")
            return await client.get("K")

    assert run(main) == "v"


@pytest.mark.usefixtures("patient")
@pytest.mark.parametrize(("cache_ttl", "limit"), [(30, 1), (0, CALLS)], ids=["fetches", "calls"])
def test_each_loop_has_its_own_limit(
    vault: VaultClient, monkeypatch: pytest.MonkeyPatch, cache_ttl: int, limit: int
) -> None:
    vault.put("K", "v")
    client, tasks, sent = AsyncVaultClient(cache_ttl=cache_ttl), [], []
    asyncio.run(client.get("K"))  # starts the cache's watch

    async def never_answer(*_: object) -> None:
        sent.append(asyncio.get_running_loop())
        await anyio.sleep_forever()

    async def start_reads() -> int:
        tasks.extend(asyncio.create_task(client.get("OTHER")) for _ in range(limit + 1))
        await anyio.wait_all_tasks_blocked()
        return sent.count(asyncio.get_running_loop())

    monkeypatch.setattr(client._transport, "_try", never_answer)
    monkeypatch.setattr(client._watcher, "ready", lambda: True)  # so that no task waits for a thread
    with asyncio.Runner() as first, asyncio.Runner() as second:
        in_flight = [runner.run(start_reads()) for runner in (first, second, first)]
    asyncio.run(client.close())
    assert in_flight == [limit] * 3


def test_a_client_keeps_no_closed_loop(vault: VaultClient) -> None:
    vault.put("K", "v")
    client = AsyncVaultClient(cache_ttl=30)

    async def read() -> weakref.ref[asyncio.AbstractEventLoop]:
        assert set(await asyncio.gather(client.get("K"), client.get("K"))) == {"v"}
        return weakref.ref(asyncio.get_running_loop())

    def is_freed() -> bool:
        gc.collect()
        return loop() is None

    loop = asyncio.run(read())
    eventually(is_freed)
    asyncio.run(client.close())
