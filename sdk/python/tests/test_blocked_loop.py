"""A program blocks its event loop while a client connects, as a synchronous call to a model does."""

import asyncio
import time

from hexr import AsyncVaultClient, _wire
from hexr._async import transport


def test_a_healthy_node_is_not_given_up(cluster, become, agent, monkeypatch):
    become(agent)
    connect = transport._connect_tcp

    async def connect_while_blocked(node):
        monkeypatch.setattr(transport, "_connect_tcp", connect)
        asyncio.get_running_loop().call_soon(time.sleep, _wire._EXCHANGE)
        return await connect(node)

    async def main():
        async with AsyncVaultClient(cluster.nodes()[0]["address"]) as vault:
            return await vault.put("K", "v")

    monkeypatch.setattr(transport, "_connect_tcp", connect_while_blocked)
    assert asyncio.run(main()) == 1
