"""A client waits for a slow node, a slow resolver and its own slow process, and still leaves a node that hangs."""

import asyncio
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest

from hexr import AsyncVaultClient, UnavailableError, VaultClient

from . import tlsserver
from .conftest import eventually, fetch_svid, idle, still_open
from .relay import relay


@pytest.fixture
def nodes(cluster, become, agent, monkeypatch):
    """Three nodes that hang. A client tries them in this order, and learns no other address."""
    become(agent)
    fetch_svid()
    monkeypatch.setattr("hexr._net.nodes.shuffled", tuple)
    monkeypatch.setattr("hexr._net.nodes.Nodes.begin_refresh", lambda _: False)
    with ExitStack() as stack:
        relays = [stack.enter_context(relay(node["address"])) for node in cluster.nodes()]
        monkeypatch.setenv("HEXR_ADDR", ",".join(one.address for one in relays))
        yield relays


@pytest.fixture
def thread():
    with ThreadPoolExecutor(8) as threads:
        yield threads


def slow_lookups(monkeypatch, wait):
    resolve = socket.getaddrinfo

    def slowly(host, *args, **kwargs):
        if host == "hexrd.example":
            wait()
        return resolve("127.0.0.1", *args, **kwargs)

    monkeypatch.setattr(socket, "getaddrinfo", slowly)


def by_name(*relays):
    return ",".join(one.address.replace("127.0.0.1", "hexrd.example") for one in relays)


@pytest.mark.parametrize("hung", [0, pytest.param(1, marks=pytest.mark.long)])
def test_a_lookup_that_takes_five_seconds(nodes, monkeypatch, hung):
    slow_lookups(monkeypatch, lambda: time.sleep(5))
    nodes[hung].running.set()
    assert VaultClient(by_name(*nodes)).put("K", "v") == 1


def test_a_lookup_outlives_its_call_and_serves_the_next(nodes, monkeypatch):
    answered = threading.Event()
    slow_lookups(monkeypatch, answered.wait)
    nodes[0].running.set()
    vault = VaultClient(by_name(nodes[0]), timeout=0.5)
    with pytest.raises(UnavailableError) as late:
        vault.put("K", "v")
    assert late.value.reason == "NOT_REACHED"
    answered.set()
    eventually(lambda: idle(vault))
    assert not VaultClient(by_name(nodes[0])).exists("K")


def test_the_first_attempt_outlasts_the_others(nodes, streams, thread):
    calls = [thread.submit(VaultClient().exists, "K") for _ in range(8)]
    eventually(lambda: len(streams) >= 3)
    first, *others = still_open(streams.copy())
    assert first is streams[0] and len(others) <= 1
    nodes[0].running.set()
    assert [call.result() for call in calls] == [False] * 8


@pytest.mark.long
def test_a_client_keeps_an_attempt_ready_while_all_nodes_hang(nodes, streams, thread):
    """So it is back as soon as they are, without waiting for any timer."""
    with pytest.raises(UnavailableError, match="did not respond"):
        VaultClient().get("K")  # takes 30 s
    call = thread.submit(VaultClient().exists, "K")
    assert 1 <= len(still_open(streams.copy())) <= 2
    for node in nodes:
        node.running.set()
    assert call.result() is False


def test_a_late_probe_keeps_the_old_connection(nodes, thread, monkeypatch):
    monkeypatch.setattr("hexr._sync.transport._RETRY_AFTER", 600.0)
    vault = VaultClient()
    nodes[0].running.set()
    vault.whoami()
    old, attempts = idle(vault)[-1], len(nodes[2].accepted)
    nodes[0].running.clear()
    call = thread.submit(vault.whoami)
    eventually(lambda: len(nodes[2].accepted) > attempts)
    nodes[0].running.set()
    call.result()
    assert old in idle(vault)


def test_an_untrusted_address_does_not_end_a_slow_attempt(nodes, cluster, thread, monkeypatch):
    monkeypatch.setattr("hexr._net.race.LONGEST_TURN", 600.0)
    with tlsserver.serve(tlsserver.context(cluster, "acme/stranger")) as stranger:
        call = thread.submit(VaultClient(f"{nodes[0].address},127.0.0.1:{stranger.port}").exists, "K")
        eventually(lambda: call.done() or len(stranger.handshakes) > 2)
        nodes[0].running.set()
        assert call.result() is False


def test_a_process_finds_a_hung_node_once(nodes, request):
    nodes[0].running.set()
    VaultClient().put("K", "v")
    nodes[0].running.clear()
    nodes[1].running.set()
    assert VaultClient().get("K") == "v"
    request.getfixturevalue("patient")
    streams = request.getfixturevalue("streams")
    assert [VaultClient().get("K") for _ in range(20)] == ["v"] * 20
    assert streams == []


def test_an_event_loop_that_blocks_for_half_a_second_at_a_time(become, agent):
    become(agent)
    fetch_svid()

    def block():
        time.sleep(0.5)
        asyncio.get_running_loop().call_soon(block)

    async def main():
        block()
        return await AsyncVaultClient().put("K", "v")

    assert asyncio.run(main()) == 1
