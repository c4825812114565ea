"""A client reaches its node through a load balancer, and its idle connections break."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress

import pytest

from hexr import AsyncVaultClient
from hexr.testing import DevCluster

from .conftest import be_patient


@pytest.mark.parametrize("fate", ["closed", "closed at the next request", "paused"])
def test_broken_idle_connections_cause_no_error(
    cluster: DevCluster, become: Callable[..., str], agent: str, fate: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hexr._net.nodes.Nodes.begin_refresh", lambda _: False)  # the node's own address stays unknown
    become(agent)
    host, port = cluster.nodes()[0]["address"].split(":")
    writers: list[asyncio.StreamWriter] = []
    broken: list[asyncio.StreamWriter] = []

    async def pump(source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
        writers.append(sink)
        with suppress(OSError):
            while data := await source.read(65536):
                if sink not in broken:
                    sink.write(data)
                elif fate != "paused":
                    break
        sink.close()

    async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        from_node, to_node = await asyncio.open_connection(host, port)
        await asyncio.gather(pump(reader, to_node), pump(from_node, writer))

    async def main() -> None:
        async with await asyncio.start_server(forward, "127.0.0.1", 0) as balancer:
            async with AsyncVaultClient(f"127.0.0.1:{balancer.sockets[0].getsockname()[1]}") as vault:
                with monkeypatch.context() as while_connecting:  # the put below has the real limits
                    be_patient(while_connecting)
                    await asyncio.gather(*(vault.exists("K") for _ in range(10)))
                broken.extend(writers)
                for writer in broken if fate == "closed" else []:
                    writer.close()
                    await writer.wait_closed()
                assert await vault.put("K", "v") == 1
            for writer in writers:
                writer.close()

    asyncio.run(main())
