"""Waiting, locks and work on the side, for threads: the names of `_tasks`.

gevent may patch the standard library after this module is imported and a client is made, as under `gunicorn --preload`.
Whatever waits must therefore look up its means of waiting when it waits.
"""

from __future__ import annotations

import contextlib
import contextvars
import inspect
import socket
import threading
import time
import weakref
from collections.abc import Callable
from typing import Any, TypeVar

T = TypeVar("T")

Semaphore = threading.Semaphore
Event = threading.Event
when_collected = weakref.finalize
shielded = contextlib.nullcontext


class Lock(threading.Semaphore):
    """A lock whose holder may wait. A threading.Lock from before gevent's patch would block every greenlet, including
    its holder. A semaphore makes a new lock for each waiter."""

    def locked(self) -> bool:
        return self._value == 0


def sleep(seconds: float) -> None:
    time.sleep(seconds)


class Thread(threading.Thread):
    """A thread that ends quietly in a forked child, where gevent keeps it running."""

    def run(self) -> None:
        super().run()
        threading.current_thread()  # registers it again after a fork; otherwise threading prints a KeyError


class Socket:
    """A TCP connection. It raises OSError, which includes TimeoutError."""

    def __init__(self, raw: socket.socket) -> None:
        self.raw = raw

    def read(self, size: int, timeout: float) -> bytes:
        self.raw.settimeout(timeout)
        return self.raw.recv(size)

    def write(self, data: bytes, timeout: float) -> None:
        self.raw.settimeout(timeout)
        self.raw.sendall(data)

    def close(self) -> None:
        self.raw.close()


def connect(host: str, port: int, timeout: float) -> Socket:
    raw = socket.create_connection((host, port), timeout)
    with contextlib.suppress(OSError):  # macOS refuses this after a reset, which the first write reports
        raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return Socket(raw)


class Background:
    """Runs a function beside the body of `with`, which ends it."""

    def __init__(self, function: Callable[[Event], None]) -> None:
        self._ended = Event()
        self._thread = Thread(target=function, args=(self._ended,), name="hexr-background", daemon=True)

    def __enter__(self) -> None:
        self._thread.start()

    def __exit__(self, *error: object) -> None:
        self._ended.set()
        self._thread.join()


def here() -> object:
    """Connections belong to the process."""
    return None


def has_ended(loop: object) -> bool:
    return True


def in_thread(function: Callable[..., T], *args: Any) -> T:
    """Calls a function that blocks. A synchronous caller has its own thread for that."""
    return function(*args)


def look_up(host: str, timeout: float) -> list[str]:
    """The IP addresses of a name, or an OSError. A thread can't be interrupted, so the resolver's own timeout counts."""
    return [str(record[4][0]) for record in socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)]


def result(given: Any) -> Any:
    """What a function of the user's returned. An awaitable runs in an event loop of its own."""
    if not inspect.isawaitable(given):
        return given
    import asyncio
    from concurrent.futures import ThreadPoolExecutor

    if asyncio._get_running_loop() is None:  # pyright: ignore[reportPrivateUsage]
        return asyncio.run(asyncio.wait_for(given, None))
    with ThreadPoolExecutor(1) as thread:  # this thread has a loop already, as in a notebook
        return thread.submit(contextvars.copy_context().run, asyncio.run, asyncio.wait_for(given, None)).result()


def interrupt(stream: Socket) -> None:
    """Ends a connection, also for the thread that reads from it."""
    with contextlib.suppress(OSError):
        stream.raw.shutdown(socket.SHUT_RDWR)
