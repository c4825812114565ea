"""Nodes die: who reads sees no error, and what is written is written once."""

from __future__ import annotations

import asyncio
import socket
import struct
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, contextmanager, suppress

import pytest

from hexr import (
    AsyncVaultClient,
    IdentityError,
    UnavailableError,
    VaultClient,
    _config,
)
from hexr._net.cluster import shared
from hexr._net.stream import Stream
from hexr._net.wire import CALLS
from hexr.testing import DevCluster

from . import tlsserver
from .conftest import eventually, fetch_svid, idle, leader_of, still_open

ROUNDS = 3


@pytest.fixture(scope="module")
def shaky() -> Iterator[DevCluster]:
    with DevCluster(nodes=3) as cluster:
        yield cluster


@pytest.mark.long
def test_readers_see_no_error_while_nodes_die(shaky: DevCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    errors: list[BaseException] = []
    reads = 0
    done = threading.Event()

    def read() -> None:
        nonlocal reads
        try:
            with VaultClient() as vault:
                while not done.is_set():
                    assert vault.get("K") == "v"
                    reads += 1
        except BaseException as err:
            errors.append(err)

    async def read_async() -> None:
        nonlocal reads
        async with AsyncVaultClient() as vault:
            while not done.is_set():
                assert await vault.get("K") == "v"
                reads += 1

    def run_async() -> None:
        try:
            asyncio.run(read_async())
        except BaseException as err:
            errors.append(err)

    for name, value in shaky.identity("acme/reader").items():
        monkeypatch.setenv(name, value)
    with VaultClient() as vault:
        vault.put("K", "v")
    threads = [threading.Thread(target=target) for target in (read, read, run_async, run_async)]
    for thread in threads:
        thread.start()
    try:
        for _ in range(ROUNDS):
            before = reads
            victim = shaky.kill(leader_of(shaky)["id"])
            while reads < before + 20 and not errors:  # they go on with a node down
                done.wait(0.01)
            shaky.start_node(victim)
    finally:
        done.set()
        for thread in threads:
            thread.join()
    assert errors == []
    assert reads >= 20 * ROUNDS


def test_a_client_learns_where_the_other_nodes_are(shaky: DevCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    """A program reads its keys and begins its watches at its start, and may then be idle for days."""
    given = shaky.nodes()[0]
    for name, value in shaky.identity("acme/learner").items():
        monkeypatch.setenv(name, value)
    monkeypatch.setenv("HEXR_ADDR", given["address"])
    with VaultClient() as vault, VaultClient() as watcher, watcher.watch() as watch, ThreadPoolExecutor(1) as thread:
        assert not vault.exists("K")  # an answer, although the node refuses
        shaky.kill(given["id"])
        try:
            vault.put("K", "v")
            assert vault.get("K") == "v"
            assert thread.submit(next, watch).result(timeout=60).version == 1
        finally:
            watch.close()
            shaky.start_node(given["id"])


@pytest.fixture
def one_long_try(monkeypatch: pytest.MonkeyPatch) -> None:
    """A try has all of its call's time: who waits for a node to the end of it gets no answer."""
    for kind in ("_sync", "_async"):
        monkeypatch.setattr(f"hexr.{kind}.transport._RETRY_AFTER", 1000.0)


@contextmanager
def halted(cluster: DevCluster, address: str) -> Iterator[None]:
    """Its connections stay, and nothing is answered."""
    [node] = [node["id"] for node in cluster.nodes() if node["address"] == address]
    cluster.kill(node, signal="STOP")
    try:
        yield
    finally:
        cluster.kill(node, signal="CONT")


@pytest.mark.long
@pytest.mark.usefixtures("one_long_try")
def test_a_hanging_node_is_left(shaky: DevCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in shaky.identity("acme/hanging").items():
        monkeypatch.setenv(name, value)
    leader = leader_of(shaky)["address"]
    others = [node["address"] for node in shaky.nodes() if node["address"] != leader]
    nodes = ",".join([leader, *others])
    with VaultClient(nodes, timeout=60) as vault, ThreadPoolExecutor(8) as threads:

        def get() -> list[str]:
            return list(threads.map(lambda _: vault.get("K"), range(8)))

        vault._transport.nodes.addresses = _config.addresses(nodes)
        vault.put("K", "v")
        get()
        with halted(shaky, leader):
            assert get() == ["v"] * 8

    async def main() -> None:
        shared.cache_clear()
        async with AsyncVaultClient(nodes, timeout=60) as vault:

            async def get() -> list[str]:
                return await asyncio.gather(*(vault.get("K") for _ in range(8)))

            vault._transport.nodes.addresses = _config.addresses(nodes)
            await get()
            with halted(shaky, leader):
                assert await get() == ["v"] * 8

    asyncio.run(main())


@pytest.mark.usefixtures("one_long_try")
@pytest.mark.parametrize("calls", [1, 2])
def test_a_node_that_takes_its_time_is_not_left(
    cluster: DevCluster, become: Callable[..., str], agent: str, calls: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It answers once it was greeted, after each call's own handshake."""
    monkeypatch.setattr("hexr._net.nodes.Nodes.begin_refresh", lambda _: False)  # the server counts handshakes
    become(agent)

    def serve() -> AbstractContextManager[tlsserver.Server]:
        return tlsserver.serve(tlsserver.context(cluster, "/hexr/node/slow"), tlsserver.HEALTHY, handshakes=calls + 1)

    with serve() as server, VaultClient(f"https://127.0.0.1:{server.port}") as vault:
        assert list(ThreadPoolExecutor(calls).map(lambda _: vault.health(), range(calls))) == [{"status": "ok"}] * calls
    assert server.received.count(b"GET /health") == calls

    async def main() -> None:
        with serve() as server:
            async with AsyncVaultClient(f"https://127.0.0.1:{server.port}") as vault:
                assert await asyncio.gather(*(vault.health() for _ in range(calls))) == [{"status": "ok"}] * calls
            assert server.received.count(b"GET") == calls

    asyncio.run(main())


@contextmanager
def losing_answers(node: str, lost: int) -> Iterator[tuple[int, list[int]]]:
    """A proxy before a node, that breaks connections once an answer to a put came, so that
    the client can't know; lost times, then it lets all through."""
    host, _, port = node.rpartition(":")
    listener = socket.create_server(("127.0.0.1", 0))
    broken: list[int] = []
    started: list[tuple[list[threading.Thread], tuple[socket.socket, socket.socket]]] = []

    def pump(source: socket.socket, sink: socket.socket, sizes: list[int]) -> None:
        with suppress(OSError):
            while data := source.recv(65536):
                sizes.append(len(data))
                sink.sendall(data)
        for sock in (source, sink):
            with suppress(OSError):
                sock.shutdown(socket.SHUT_RDWR)

    def answers(server: socket.socket, client: socket.socket, sent: list[int]) -> None:
        with suppress(OSError):
            while data := server.recv(65536):
                if sum(sent) > 20000 and len(broken) < lost:  # the put, which is larger than all before it
                    broken.append(1)
                    break
                client.sendall(data)
        for sock in (server, client):
            with suppress(OSError):
                sock.shutdown(socket.SHUT_RDWR)

    def accept() -> None:
        with suppress(OSError):
            while True:
                client, _ = listener.accept()
                server = socket.create_connection((host, int(port)))
                sent: list[int] = []
                pair = [
                    threading.Thread(target=pump, args=(client, server, sent)),
                    threading.Thread(target=answers, args=(server, client, sent)),
                ]
                for one in pair:
                    one.start()
                started.append((pair, (client, server)))

    thread = threading.Thread(target=accept, daemon=True)
    thread.start()
    try:
        yield listener.getsockname()[1], broken
    finally:
        listener.shutdown(socket.SHUT_RDWR)
        listener.close()
        thread.join()
        for pair, sockets in started:
            for sock in sockets:
                with suppress(OSError):
                    sock.shutdown(socket.SHUT_RDWR)
            for one in pair:
                one.join()
            for sock in sockets:
                sock.close()


def test_a_retried_put_is_applied_once(cluster: DevCluster, become: Callable[..., str], agent: str) -> None:
    become(agent)
    with losing_answers(cluster.nodes()[0]["address"], lost=3) as (port, broken):
        with VaultClient(f"https://127.0.0.1:{port}") as vault:
            assert vault.put("K", "x" * 30000) == 1
        assert len(broken) == 3
    with VaultClient() as vault:
        assert [v.version for v in vault.versions("K")] == [1]


def test_a_node_that_resets_before_the_handshake(become: Callable[..., str], agent: str, streams: list[Stream]) -> None:
    """As one that dies just then."""
    become(agent)
    fetch_svid()
    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor(1) as thread:
        put = thread.submit(VaultClient(f"127.0.0.1:{listener.getsockname()[1]}").put, "K", "v")
        with listener, listener.accept()[0] as conn:
            conn.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        assert put.exception().reason == "NOT_REACHED"
    eventually(lambda: not still_open(streams))


def test_an_attempt_that_nobody_answers_ends(
    become: Callable[..., str], agent: str, monkeypatch: pytest.MonkeyPatch, streams: list[Stream]
) -> None:
    become(agent)
    fetch_svid()
    monkeypatch.setattr("hexr._net.race._LIMIT", 1.0)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        with pytest.raises(UnavailableError) as failed:
            VaultClient(f"127.0.0.1:{listener.getsockname()[1]}", timeout=0.5).put("K", "v")
        assert failed.value.reason == "NOT_REACHED"
        eventually(lambda: not still_open(streams))


def test_a_failed_identity_lookup_leaves_the_outcome_open(vault: VaultClient, monkeypatch: pytest.MonkeyPatch) -> None:
    vault.put("K", "old")

    def no_identity(*_: object) -> None:
        raise IdentityError("no", reason="NO_IDENTITY")

    def lose_the_answer(*_: object) -> None:
        monkeypatch.setattr("hexr._identity.source", no_identity)
        raise ConnectionResetError

    monkeypatch.setattr("hexr._net.connection.Connection.send", lose_the_answer)
    with pytest.raises(UnavailableError) as failed:
        vault.put("K", "new")
    assert failed.value.reason == "OUTCOME_UNKNOWN"


def test_what_was_not_sent_was_not_applied(become: Callable[..., str], agent: str) -> None:
    become(agent)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
    with VaultClient(f"https://127.0.0.1:{port}") as vault, pytest.raises(UnavailableError) as refused:
        vault.put("K", "v")
    assert refused.value.reason == "NOT_REACHED"


def test_a_node_that_is_lost_with_a_change_may_have_applied_it(
    cluster: DevCluster, become: Callable[..., str], agent: str
) -> None:
    """It takes the request, says nothing, and nobody listens there any more."""
    become(agent)
    with ThreadPoolExecutor(1) as thread:
        with tlsserver.serve(tlsserver.context(cluster, "/hexr/node/lost")) as server:
            vault = VaultClient(f"https://127.0.0.1:{server.port}")
            put = thread.submit(vault.put, "K", "v")
            while b"PUT" not in server.received and not put.done():
                time.sleep(0.01)
        with vault, pytest.raises(UnavailableError) as lost:
            put.result()
    assert lost.value.reason == "OUTCOME_UNKNOWN"


@pytest.mark.long
@pytest.mark.parametrize("kind", ["tasks", "threads"])
def test_a_burst_of_a_thousand(become: Callable[..., str], agent: str, kind: str) -> None:
    """On a client that has no connection yet. The calls share a few, and the client needs some of its own."""
    become(agent)

    async def burst() -> list[str]:
        async with AsyncVaultClient() as vault:
            await vault.put("K", "v")
        async with AsyncVaultClient(timeout=240) as vault:
            values = await asyncio.gather(*(vault.get("K") for _ in range(1000)))
            assert len(idle(vault)) <= 2 * CALLS
            return values

    def burst_of_threads() -> list[str]:
        with VaultClient(timeout=240) as vault, ThreadPoolExecutor(100) as threads:
            vault.put("K", "v")
            values = list(threads.map(lambda _: vault.get("K"), range(1000)))
            assert len(idle(vault)) <= 2 * CALLS
            return values

    assert (asyncio.run(burst()) if kind == "tasks" else burst_of_threads()) == ["v"] * 1000
