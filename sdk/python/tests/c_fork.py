"""Scenarios in which a process forks as uWSGI does, without Python's hooks. Run by test_c_forks.py, each in its own process."""

from __future__ import annotations

import asyncio
import ctypes
import faulthandler
import gc
import os
import signal
import socket
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any

import anyio.to_thread

from hexr import AsyncVaultClient, VaultClient, _fork, _identity
from hexr._net.cluster import shared
from hexr._net.stream import Stream
from hexr.vault import Rotator


@contextmanager
def holding(*locks: Any) -> Iterator[None]:
    """Another thread holds the locks."""
    with ThreadPoolExecutor(1) as other:
        list(other.map(lambda lock: lock.acquire(), locks))
        try:
            yield
        finally:
            list(other.map(lambda lock: lock.release(), locks))


def await_idle_threads() -> None:
    """Nothing can repair a child if a thread was waiting for the GIL at the fork, or was exiting inside OpenSSL."""
    while True:
        time.sleep(0.01)
        frames = sys._current_frames()
        is_exiting = sys.platform == "linux" and len(os.listdir("/proc/self/task")) > len(frames)
        del frames[threading.get_ident()]
        if not is_exiting and all(frame.f_code.co_name in ("select", "wait", "_worker") for frame in frames.values()):
            return


def forget_waiting_threads() -> None:
    """Python links the threads that wait for a lock through their stacks, which a child's new threads reuse.
    That corrupts memory in any program, and only the interpreter can prevent it. This runs no fork hook."""
    ctypes.pythonapi._PyParkingLot_AfterFork()


def in_child(check: Callable[[], object]) -> None:
    """Fails if the check raises or hangs in a child."""
    fork = ctypes.PyDLL(None).fork  # PyDLL keeps the GIL, so that no other thread has it
    await_idle_threads()
    child = fork()
    if child == 0:
        faulthandler.register(signal.SIGALRM, chain=True)
        signal.alarm(60)
        sys.setswitchinterval(1e-5)
        try:
            forget_waiting_threads()
            check()
        except BaseException:
            traceback.print_exc()
            os._exit(1)
        os._exit(0)
    assert os.waitpid(child, 0)[1] == 0


def sockets() -> list[socket.socket]:
    """The open connections to nodes, once no thread is connecting."""
    for thread in threading.enumerate():
        if thread.name == "hexr-connect":
            thread.join()
    return [it.raw for it in list(_fork._objects) if isinstance(it, Stream) and it.raw.fileno() != -1]


def concurrent_first_calls() -> None:
    class Resets:
        count = 0

        def forked(self) -> None:
            self.count += 1

    vault, paths = VaultClient(), [f"K{number}" for number in range(8)]
    for path in paths:
        vault.put(path, path)
    inherited, together = sockets(), threading.Barrier(len(paths))
    _fork.register(resets := Resets())

    def read(path: str) -> str:
        together.wait()
        return vault.get(path)

    def check() -> None:
        with ThreadPoolExecutor(len(paths)) as threads:
            assert list(threads.map(read, paths)) == paths
        assert (resets.count, {raw.fileno() for raw in inherited}) == (1, {-1})

    with holding(vault._transport.cluster._lock, _identity.source()._fetching, _fork.no_fork()):
        in_child(check)
    assert vault.get("K0") == "K0"


def asynchronous_client() -> None:
    asyncio.run(anyio.to_thread.run_sync(int))  # leaves an idle worker in anyio's pool
    vault = AsyncVaultClient()
    asyncio.run(vault.put("K", "v"))
    inherited = sockets()

    def check() -> None:
        assert asyncio.run(vault.get("K")) == "v"
        assert {raw.fileno() for raw in inherited} == {-1}

    in_child(check)


def cache_and_watch() -> None:
    vault = VaultClient(cache_ttl=600)
    vault.put("K", "old")
    assert vault.get("K") == "old"

    def check_cache() -> None:
        assert vault.get("K") == "old"
        VaultClient().put("K", "new")
        while vault.get("K") != "new":
            pass
        assert vault._watcher._run is not parents_run

    def check_watch() -> None:
        assert next(changes).version == 2
        assert {raw.fileno() for raw in inherited} == {-1}

    with vault.watch() as changes:
        inherited, parents_run = sockets(), vault._watcher._run
        in_child(check_cache)
        in_child(check_watch)
        assert next(changes).version == 2


def closing() -> None:
    """Closing a watch shuts its socket down, which would also end the parent's stream."""
    clients = [VaultClient(cache_ttl=600)]
    clients[0].get("K", None)

    def collect() -> None:
        clients.clear()
        gc.collect()

    def without_shutdown(close: Callable[[], None]) -> None:
        socket.socket.shutdown = lambda *_: os._exit(2)
        close()

    with VaultClient().watch() as changes, Rotator(VaultClient()) as rotator:
        while not rotator._watch or not rotator._watch.cursor:
            VaultClient().health()
        sockets()
        with holding(changes._lock):
            in_child(lambda: without_shutdown(changes.close))
        in_child(lambda: without_shutdown(rotator.close))
        in_child(lambda: without_shutdown(clients[0].close))
        in_child(lambda: without_shutdown(collect))


def reused_descriptor() -> None:
    VaultClient().put("K", "v")
    number = sockets()[0].fileno()

    def collect() -> None:
        shared.cache_clear()
        gc.collect()

    def check(first_use: Callable[[], object]) -> None:
        ours, peer = socket.socketpair()
        os.dup2(ours.fileno(), number)
        first_use()
        os.write(number, b"mine")
        assert peer.recv(100) == b"mine"

    in_child(lambda: check(collect))
    in_child(lambda: check(lambda: VaultClient().get("K")))


SCENARIOS = [concurrent_first_calls, asynchronous_client, cache_and_watch, closing, reused_descriptor]

if __name__ == "__main__":
    sys.setswitchinterval(600)  # a child would wait forever to hand the GIL to a thread that had asked for it
    globals()[sys.argv[1]]()
