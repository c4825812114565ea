"""Waiting, locks and work on the side, for threads: the names of `_tasks`.

gevent may patch the standard library after this module is imported and a client is made, as under `gunicorn --preload`.
Whatever waits must therefore look up its means of waiting when it waits.
"""

from __future__ import annotations

import _thread
import contextlib
import contextvars
import inspect
import select
import selectors
import socket
import threading
import time
from collections.abc import Callable
from concurrent.futures import Future
from importlib import import_module
from typing import Any

from . import _fork, _loaded

Semaphore = threading.Semaphore
Event = threading.Event
shielded = contextlib.nullcontext


class Lock(threading.Semaphore):
    """A lock whose holder may wait. A threading.Lock from before gevent's patch would block every greenlet, including
    its holder. A semaphore makes a new lock for each waiter."""

    def locked(self) -> bool:
        return self._value == 0


class Limit:
    """One semaphore for all threads."""

    def __init__(self, value: int) -> None:
        self._semaphore = Semaphore(value)

    def semaphore(self) -> Semaphore:
        return self._semaphore


def sleep(seconds: float) -> None:
    time.sleep(seconds)


class Thread(threading.Thread):
    """A fork waits while this thread exits. The thread ends quietly in a forked child, where gevent keeps it running."""

    def run(self) -> None:
        try:
            super().run()
        finally:
            _fork.thread_exits()
        threading.current_thread()  # registers it again after a fork; otherwise threading prints a KeyError


def start(name: str, function: Callable[[], object]) -> None:
    """Runs a function in a daemon thread. An interpreter that shuts down starts none, so the caller then runs it."""
    try:
        Thread(target=function, name=name, daemon=True).start()
    except RuntimeError:
        function()


def start_native(function: Callable[[], object]) -> None:
    """Runs a function in a thread that continues while its caller blocks in C, which a greenlet would not."""
    monkey = _loaded.module("gevent.monkey")
    start_thread = monkey.get_original("_thread", "start_new_thread") if monkey else _thread.start_new_thread
    start_thread(function, ())


def hub() -> Any:
    """gevent's event loop for this native thread, or None without its patch. Its sockets and greenlets work only there."""
    return import_module("gevent").get_hub() if socket.socket.__module__.startswith("gevent") else None


def new_socket(family: socket.AddressFamily) -> socket.socket:
    """A socket that never blocks, and that any thread may close."""
    make = socket.socket if hub() is None else import_module("gevent.monkey").get_original("socket", "socket")
    raw: socket.socket = make(family)
    raw.setblocking(False)
    return raw


def new_selector() -> selectors.BaseSelector:
    """For a single wait, which costs poll one system call and epoll four. eventlet removes poll."""
    return selectors.PollSelector() if hasattr(select, "poll") else selectors.DefaultSelector()


def wait_for_socket(raw: socket.socket, writing: bool, timeout: float) -> None:
    """Returns when the socket is ready or closed, or after the timeout."""
    with contextlib.suppress(ValueError), new_selector() as selector:
        selector.register(raw, selectors.EVENT_WRITE if writing else selectors.EVENT_READ)
        selector.select(timeout)


def wait_for_future(future: Future[Any], timeout: float) -> None:
    """Returns when any thread has completed the future, or after the timeout."""
    with contextlib.suppress(TimeoutError):
        future.exception(timeout)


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
    """Threads have no event loop."""
    return None


def in_thread[T](function: Callable[..., T], *args: Any) -> T:
    """Calls a function that blocks. A synchronous caller has its own thread for that."""
    return function(*args)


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
