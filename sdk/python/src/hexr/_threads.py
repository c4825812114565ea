"""Waiting, locks and work on the side, for threads: the names of `_tasks`."""

from __future__ import annotations

import contextlib
import contextvars
import inspect
import socket
import threading
import time
import weakref
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, TypeVar

if TYPE_CHECKING:
    import httpcore

T = TypeVar("T")

Lock = threading.Lock
Semaphore = threading.Semaphore
Event = threading.Event
sleep = time.sleep
when_collected = weakref.finalize
shielded = contextlib.nullcontext


def backend() -> httpcore.SyncBackend:
    import httpcore

    return httpcore.SyncBackend()


class Background:
    """Runs a function beside the body of `with`, which ends it."""

    def __init__(self, function: Callable[[Event], None]) -> None:
        self._ended = Event()
        self._thread = threading.Thread(target=function, args=(self._ended,), name="hexr-background", daemon=True)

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


def interrupt(stream: Any) -> None:
    """Ends a connection, also for the thread that reads from it."""
    with contextlib.suppress(OSError):
        stream.get_extra_info("socket").shutdown(socket.SHUT_RDWR)
