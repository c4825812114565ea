"""One Python agent of the overload table. Each line of its input is a call's number, and begins a get at once."""

import asyncio
import sys

from hexr import AsyncVaultClient, HexrError


async def get(vault: AsyncVaultClient, number: int) -> None:
    try:
        await vault.get_bytes("k")
    except HexrError:
        print(number, "false", flush=True)
    else:
        print(number, "true", flush=True)


async def main() -> None:
    orders = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(orders), sys.stdin)
    async with AsyncVaultClient() as vault, asyncio.TaskGroup() as calls:
        async for line in orders:
            calls.create_task(get(vault, int(line)))


asyncio.run(main())
