"""What a client does so that hundreds of replicas can share a cluster."""

import logging
import math
import random
import socket

import pytest

from hexr import VaultClient
from hexr._net.cluster import private
from hexr._net.nodes import Nodes
from hexr._net.race import Race
from hexr.testing import DevCluster

from .conftest import eventually, idle

NAME = ("hexrd.example", 1)
RECORDS = [("10.0.0.1", 1), ("10.0.0.2", 1), ("10.0.0.3", 1)]


@pytest.fixture(autouse=True)
def replicas(monkeypatch):
    """Each client stands for a process."""
    monkeypatch.setattr("hexr._net.cluster.shared", private)


def test_replicas_start_at_different_records_even_with_one_seed():
    def first_record():
        random.seed(42)
        return Nodes((NAME,)).resolved(NAME, RECORDS)[0]

    state = random.getstate()
    firsts = {first_record() for _ in range(200)}
    random.setstate(state)
    assert firsts == set(RECORDS)


def test_records_that_were_left_come_last():
    nodes = Nodes((NAME,))
    first, *others = nodes.resolved(NAME, RECORDS)
    nodes.leave(nodes.epoch)
    assert nodes.resolved(NAME, RECORDS) == (*others, first)


def test_a_client_leaves_a_node_that_closed_its_connection(vault):
    """That is how a stopping node sheds its clients."""

    def moves():
        vault.whoami()
        shed = idle(vault)[-1]
        shed.stream.raw.shutdown(socket.SHUT_RD)
        vault.whoami()
        return idle(vault)[-1].record != shed.record

    assert eventually(moves)


@pytest.mark.parametrize(("crowded", "attempts_while_served"), [(False, 1), (True, 0)])
def test_a_served_client_neither_moves_nor_crowds_a_node(vault, streams, crowded, attempts_while_served):
    """Its node answers calls, but delays handshakes. A move would cost all the connections that work."""
    vault.whoami()
    healthy, before, seen = idle(vault)[-1].record, len(streams), []

    def is_served():
        seen.append(len(streams) - before)
        return len(seen) < 5

    with socket.create_server(("127.0.0.1", 0)) as busy:
        nodes = Nodes((busy.getsockname(), healthy))
        nodes.addresses, nodes.crowded_until = nodes.given, math.inf if crowded else 0.0
        winner = Race(nodes, vault._transport.svid, lambda: True, is_served).run()
    winner.close()
    assert seen[:5] == [attempts_while_served] * 5
    assert winner.record == healthy


@pytest.mark.parametrize(("seconds", "rests"), [([1.1], False), ([3, 0.1, 3], False), ([2, 2], True), ([2, 2, 0.1], False)])
def test_only_slow_handshakes_in_a_row_make_a_client_rest(seconds, rests, monkeypatch):
    monkeypatch.setattr("hexr._net.nodes.time.monotonic", lambda: 100.0)
    nodes = Nodes((NAME,))
    for took in seconds:
        nodes.note_handshake(took)
    assert (nodes.crowded_until > 100) == rests


@pytest.mark.usefixtures("patient")
def test_a_watch_costs_one_handshake(hexr_vault, streams):
    with hexr_vault.watch():
        assert len(streams) == 1


@pytest.mark.parametrize("begun", [False, pytest.param(True, marks=pytest.mark.long)])
def test_a_cache_that_cannot_watch_says_why_and_keeps_trying(begun, monkeypatch, caplog):
    caplog.set_level(logging.INFO, "hexr")
    with DevCluster() as own:

        def allow(streams):
            assert own.run("/hexr/operator/ann", own.program, "settings", "set", "streams_max", streams).returncode == 0

        for name, value in own.identity("acme/bot").items():
            monkeypatch.setenv(name, value)
        with VaultClient(cache_ttl=60) as vault, vault.watch():
            vault.put("K", "v")
            if begun:
                vault.get("K")
                watch = vault._watcher._run._watch
                eventually(lambda: watch._state.begun)
            allow("1")
            if begun:
                watch._connection.stream.raw.shutdown(socket.SHUT_RDWR)
            assert vault.get("K") == "v"
            eventually(lambda: "streams_max" in caplog.text)
            allow("2")
            eventually(lambda: "the cache is on again" in caplog.text)
            assert caplog.text.count("streams_max") == 1
