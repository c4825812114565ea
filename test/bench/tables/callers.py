"""The Python load of the balancer table. It works like callers.go."""

import asyncio
import json
import sys
import time
from collections import Counter
from collections.abc import Awaitable, Callable

from hexr import AsyncVaultClient, VaultClient

ROUND_PAUSE = 0.05


def put_get_list(vault: VaultClient) -> None:
    vault.put("k", "v")
    vault.get("k")
    vault.list()


async def put_get_list_async(vault: AsyncVaultClient) -> None:
    await vault.put("k", "v")
    await vault.get("k")
    await vault.list()


def with_new_client() -> None:
    with VaultClient() as vault:
        put_get_list(vault)


class Callers:
    def __init__(self, *rounds: Callable[[], Awaitable[None]]) -> None:
        self.errors: Counter[str] = Counter()
        self.slowest = 0.0
        self.began = [0.0] * len(rounds)
        self.finished = asyncio.Event()
        self.tasks = [asyncio.create_task(self.repeat(*each)) for each in enumerate(rounds)]

    async def repeat(self, caller: int, one_round: Callable[[], Awaitable[None]]) -> None:
        while True:
            began = time.monotonic()
            try:
                await one_round()
            except Exception as err:
                self.errors[repr(err)] += 1
            self.began[caller] = began
            self.slowest = max(self.slowest, time.monotonic() - began)
            self.finished.set()
            await asyncio.sleep(ROUND_PAUSE)

    async def report(self) -> dict[str, object]:
        asked = time.monotonic()
        while min(self.began) < asked:
            self.finished.clear()
            await self.finished.wait()
        errors, slowest = self.errors, self.slowest
        self.errors, self.slowest = Counter(), 0.0
        return {"errors": errors, "latency": {"max_us": int(slowest * 1e6)}}


async def main() -> None:
    shared, asynchronous = VaultClient(), AsyncVaultClient()
    callers = Callers(
        lambda: asyncio.to_thread(put_get_list, shared),
        lambda: asyncio.to_thread(put_get_list, shared),
        lambda: put_get_list_async(asynchronous),
        lambda: asyncio.to_thread(with_new_client),
    )
    print(json.dumps({"ready": "Python"}), flush=True)
    while await asyncio.to_thread(sys.stdin.readline):
        print(json.dumps({"rate": await callers.report()}), flush=True)


asyncio.run(main())
