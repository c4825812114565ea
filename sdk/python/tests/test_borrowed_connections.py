"""Connections belong to the process, so a handler may make a client for each request."""

import asyncio
import socket
import subprocess
import sys
from unittest.mock import Mock

import pytest
import trio

from hexr import AsyncVaultClient, IdentityError, UnavailableError, VaultClient

from .conftest import eventually, idle, still_open
from .relay import relay


@pytest.mark.usefixtures("patient")
def test_all_clients_and_event_loops_share_one_handshake(vault, streams):
    async def handle():
        async with AsyncVaultClient() as client:
            return await client.get("K")

    vault.put("K", "v")
    for _ in range(5):
        with VaultClient() as client:
            assert client.get("K") == VaultClient().get("K") == asyncio.run(handle()) == trio.run(handle) == "v"
    assert len(streams) == 1


def test_identities_share_no_connection(become, agent):
    for role in ("a", "b") * 2:
        become(f"{agent}/{role}")
        assert VaultClient().whoami().role == role


def test_two_clusters_with_one_spiffe_id(cluster, hexr_cluster, agent, monkeypatch):
    environments = {"one": cluster.identity(agent), "other": hexr_cluster.identity(agent)}

    def client(name, address=None):
        for variable, value in environments[name].items():
            monkeypatch.setenv(variable, value)
        return VaultClient(address)

    for name in environments:
        client(name).put("K", name)
    assert [client(name).get("K") for name in environments] == ["one", "other"]
    with pytest.raises(IdentityError, match="not a hexrd node"):
        client("other", environments["one"]["HEXR_ADDR"]).get("K")
    assert client("one").get("K") == "one"


@pytest.mark.usefixtures("patient")
def test_idle_connections_are_bounded(vault, streams, monkeypatch):
    monkeypatch.setattr("hexr._net.pool.MAX_IDLE", 2)
    vault.whoami()
    pool = vault._transport.cluster.pool(vault._transport.svid)
    for connection in [pool.claim().result() for _ in range(5)]:
        pool.give_back(connection)
    assert (len(streams), len(still_open(streams))) == (5, 2)


def test_a_cancelled_call_leaves_its_connection_to_the_next(vault, cluster):
    async def cancel(client, node):
        call = asyncio.create_task(client.get("K"))
        await asyncio.to_thread(eventually, lambda: node.accepted)
        call.cancel()

    with relay(cluster.nodes()[0]["address"]) as node:
        client = AsyncVaultClient(node.address)
        asyncio.run(cancel(client, node))
        node.running.set()
        assert eventually(lambda: idle(client))


def test_a_new_client_checks_the_health_of_its_own_node(vault, cluster):
    with socket.socket() as dead:
        dead.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{dead.getsockname()[1]}"
        used = VaultClient(address)
        used._transport.nodes.learn(vault._transport.nodes.given)
        assert not used.exists("K")
        assert used.health() == {"status": "ok"}
        with pytest.raises(UnavailableError):
            VaultClient(address, timeout=0.5).health()


def test_calls_end_in_a_process_that_can_start_no_thread(vault, monkeypatch):
    """As in an interpreter that is shutting down, or a process at its limit of threads."""
    monkeypatch.setattr("hexr._threads.Thread.start", Mock(side_effect=RuntimeError))
    assert not vault.exists("K")
    with socket.socket() as dead, pytest.raises(UnavailableError):
        dead.bind(("127.0.0.1", 0))
        VaultClient(f"127.0.0.1:{dead.getsockname()[1]}", timeout=0.2).get("K")


UNCLOSED = """
import asyncio, atexit, gc
from hexr import AsyncVaultClient, VaultClient

atexit.register(lambda: print(VaultClient().get("K")))
for _ in range(2):
    print(VaultClient().get("K"), asyncio.run(AsyncVaultClient().get("K")))
    gc.collect()
"""


def test_unclosed_clients_cause_no_warning(vault):
    vault.put("K", "v")
    done = subprocess.run([sys.executable, "-Werror", "-c", UNCLOSED], capture_output=True, text=True, timeout=240)
    assert (done.stdout.split(), done.stderr) == (["v"] * 5, "")
