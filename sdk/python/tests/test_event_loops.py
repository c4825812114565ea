"""The async client on several event loops, and on loops other than asyncio's."""

from __future__ import annotations

import asyncio
import gc
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import pytest
import trio
import uvloop

from hexr import (
    AsyncVaultClient,
    _default,
)
from hexr import vault as functions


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
