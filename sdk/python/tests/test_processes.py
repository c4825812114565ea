"""Threads, fork and spawn."""

from __future__ import annotations

import asyncio
import ctypes
import multiprocessing
import os
import select
import signal
import ssl
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from hexr import AsyncVaultClient, VaultClient, _context, _fork, _identity, _threads, hexr_agent
from hexr import vault as functions
from hexr._net.cluster import shared
from hexr._net.stream import Stream

from .conftest import idle, still_open


def in_child(what: Callable[[], object]) -> str:
    """What it returns in a forked child, or its error. A child that hangs shows where, and fails the test."""
    reader, writer = os.pipe()
    child = os.fork()
    if child == 0:
        try:
            result = repr(what())
        except BaseException as err:
            result = f"{type(err).__name__}: {err}"
        os.write(writer, result.encode())
        os._exit(0)
    os.close(writer)
    with os.fdopen(reader) as pipe:
        hangs = not select.select([pipe], [], [], 60)[0]
        if hangs:
            os.kill(child, signal.SIGABRT)  # pytest's faulthandler writes down its threads
        told = pipe.read()
    os.waitpid(child, 0)
    assert not hangs, "a forked child hangs"
    return told


@pytest.mark.usefixtures("patient")
def test_a_child_works_and_shares_nothing(vault: VaultClient, streams: list[Stream]) -> None:
    vault.put("K", "v")
    fds = {stream.raw.fileno() for stream in streams}
    assert fds

    def child() -> object:
        inherited = [fd for fd in fds if os.path.exists(f"/dev/fd/{fd}")]
        before = (inherited, len(still_open(streams)), _identity.source().ready())
        return before, vault.get("K"), {it.stream.raw.getsockname() for it in idle(vault)}

    ports = {it.stream.raw.getsockname() for it in idle(vault)}
    told = in_child(child)
    assert told.startswith("(([], 0, False), 'v', {"), told
    assert not any(repr(port) in told for port in ports)
    assert vault.get("K") == "v"
    assert {it.stream.raw.getsockname() for it in idle(vault)} == ports  # the parent's are unharmed


def test_a_grandchild_works(vault: VaultClient) -> None:
    vault.put("K", "v")
    assert in_child(lambda: in_child(lambda: vault.get("K"))) == repr(repr("v"))


@pytest.mark.usefixtures("hexr_vault", "patient")  # one node, because an election may end the watch
def test_a_child_forgets_the_cache() -> None:
    with VaultClient(cache_ttl=600) as vault, VaultClient() as other:
        vault.put("K", "old")
        assert vault.get("K") == "old"
        cache, key = vault._cache, ("K", None, None)
        assert cache.get(key) is not None
        assert in_child(lambda: (cache.get(key), vault.get("K"), cache.get(key))) == "(None, 'old', [redacted])"
        other.put("K", "new")
        while vault.get("K") != "new":  # the parent's watch is unharmed
            pass


@pytest.mark.long
@pytest.mark.parametrize("kind", ["sync", "async"])
def test_forks_among_threads(vault: VaultClient, kind: str) -> None:
    """Children of a process whose other threads are in the middle of calls and of handshakes,
    with locks of OpenSSL in their hands."""
    vault.put("K", "v")
    stop = threading.Event()
    errors: list[BaseException] = []

    async def read_async() -> None:
        async with AsyncVaultClient() as own:
            assert await own.get("K") == await own.get("K") == "v"

    def read() -> None:
        try:
            while not stop.is_set():
                shared.cache_clear()  # so that the next client shakes hands
                if kind == "async":
                    asyncio.run(read_async())
                    continue
                with VaultClient() as own:
                    assert own.get("K") == vault.get("K") == "v"
        except BaseException as err:
            errors.append(err)

    threads = [threading.Thread(target=read) for _ in range(4)]
    for thread in threads:
        thread.start()
    try:
        assert [in_child(lambda: vault.get("K")) for _ in range(20)] == [repr("v")] * 20
    finally:
        stop.set()
        for thread in threads:
            thread.join()
    assert errors == []


def test_a_fork_waits_for_an_import_that_makes_a_logger() -> None:
    """Importing h2 does that. The waiting fork must not hold logging's lock."""
    program = """
from hexr import _fork
import logging, os, threading

lock, waiting = _fork.no_fork(), threading.Event()
_fork.no_fork = lambda: waiting.set() or lock
with lock:
    threading.Thread(target=lambda: os.fork() or os._exit(0)).start()
    waiting.wait()
    logging.getLogger("new")
"""
    subprocess.run([sys.executable, "-c", program], check=True, timeout=240)


def test_a_fork_waits_for_openssl() -> None:
    held, entered = [False], threading.Event()

    def hold() -> None:
        with _fork.no_fork():
            held[0] = True
            entered.set()
            time.sleep(0.2)
            held[0] = False

    thread = threading.Thread(target=hold)
    thread.start()
    assert entered.wait(30)
    assert in_child(lambda: (held[0], _fork.no_fork().acquire(timeout=30))) == "(False, True)"
    assert _fork.no_fork().acquire(timeout=30)
    _fork.no_fork().release()
    thread.join()


@pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")
def test_a_fork_waits_for_an_exiting_thread(monkeypatch: pytest.MonkeyPatch) -> None:
    """OpenSSL holds a lock in a destructor of thread-local data. This destructor takes 0.3 s instead."""
    monkeypatch.setattr(_fork, "_EXIT_LIMIT", 60.0)
    libc, key = ctypes.CDLL(None), ctypes.c_uint()
    assert libc.pthread_key_create(ctypes.byref(key), libc.usleep) == 0
    thread = _threads.Thread(target=libc.pthread_setspecific, args=(key, ctypes.c_void_p(300_000)))
    thread.start()
    while thread in threading.enumerate():  # join would also wait for the destructor
        time.sleep(0.001)
    in_child(lambda: None)
    assert not os.path.exists(f"/proc/self/task/{thread.native_id}")


@pytest.mark.parametrize("kind", ["sync", "async"])
def test_openssl_is_entered_where_no_fork_falls(
    become: Callable[..., str], agent: str, monkeypatch: pytest.MonkeyPatch, kind: str
) -> None:
    seen: list[str] = []

    def watched(of: type, name: str) -> None:
        original = getattr(of, name)

        def call(self: Any, *args: Any, **kwargs: Any) -> Any:
            assert _fork.no_fork()._is_owned(), name  # type: ignore[attr-defined]
            seen.append(name)
            return original(self, *args, **kwargs)

        monkeypatch.setattr(of, name, call)

    for name in ("do_handshake", "read", "write"):
        watched(ssl.SSLObject, name)
    for name in ("load_cert_chain", "load_verify_locations"):
        watched(ssl.SSLContext, name)
    monkeypatch.setattr(ssl.SSLContext, "wrap_socket", None)  # it waits inside
    become(agent)

    async def main() -> None:
        async with AsyncVaultClient() as client:
            assert await client.list() == []

    if kind == "async":
        asyncio.run(main())
    else:
        with VaultClient() as client:
            assert client.list() == []
    assert set(seen) == {"load_verify_locations", "load_cert_chain", "do_handshake", "write", "read"}


def test_a_child_of_a_coroutine(become: Callable[..., str], agent: str) -> None:
    become(agent)
    functions.put("K", "v")

    async def main() -> str:
        async with AsyncVaultClient() as client:
            assert await client.get("K") == "v"

            def child() -> object:
                return asyncio.new_event_loop().run_until_complete(client.get("K"))

            loop = asyncio.get_running_loop()
            told = await loop.run_in_executor(None, in_child, child)
            assert await client.get("K") == "v"
            return told

    assert asyncio.run(main()) == repr("v")


@pytest.mark.long
def test_spawned_workers(become: Callable[..., str], agent: str) -> None:
    become(agent)
    functions.put("K", "v")
    with multiprocessing.get_context("spawn").Pool(2) as pool:
        assert pool.map_async(functions.get, ["K"] * 4).get(60) == ["v"] * 4


def test_forked_workers(become: Callable[..., str], agent: str) -> None:
    become(agent)
    functions.put("K", "v")
    with multiprocessing.get_context("fork").Pool(2) as pool:
        assert pool.map_async(functions.get, ["K"] * 4).get(60) == ["v"] * 4


@pytest.mark.usefixtures("patient")
def test_many_threads_share_a_client(vault: VaultClient) -> None:
    def work(number: int) -> list[str]:
        for i in range(5):
            vault.put(f"t/{number}", str(i))
            assert vault.get(f"t/{number}") == str(i)
        return vault.list(f"t/{number}")

    with ThreadPoolExecutor(16) as pool:
        assert all(f"t/{n}" in found for n, found in enumerate(pool.map(work, range(16))))


def test_a_thread_of_an_agent_is_that_agent(become: Callable[..., str], agent: str) -> None:
    become(agent)
    tenant, _, name = agent.partition("/")

    @hexr_agent(name=name, tenant=tenant)
    def main() -> Any:
        with ThreadPoolExecutor(1) as pool:
            return pool.submit(_context.current).result()

    assert main().name == name
    assert _context.current() is None
