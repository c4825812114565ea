"""Waiting, locks and work on the side, for tasks of asyncio and trio. `_threads` has the same names
for threads: what stands in `_async` is written with these, and `_sync` is generated from it."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import importlib
import inspect
import math
import socket
import weakref
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from typing import Any

import anyio
import anyio.to_thread

from . import _threads

Lock = anyio.Lock
sleep = anyio.sleep

# anyio 4.7 renamed these.
_wait_readable = getattr(anyio, "wait_readable", None) or anyio.wait_socket_readable  # pyright: ignore[reportDeprecated]
_wait_writable = getattr(anyio, "wait_writable", None) or anyio.wait_socket_writable  # pyright: ignore[reportDeprecated]


async def wait_for_socket(raw: socket.socket, writing: bool, timeout: float) -> None:
    """Returns when the socket is ready, or after the timeout."""
    with anyio.move_on_after(timeout):
        await (_wait_writable if writing else _wait_readable)(raw)


async def wait_for_future(future: Future[Any], timeout: float) -> None:
    """Returns when any thread has completed the future, or after the timeout."""
    done = anyio.Event()
    try:
        call_soon: Callable[..., object] = asyncio.get_running_loop().call_soon_threadsafe
    except RuntimeError:
        call_soon = importlib.import_module("trio").lowlevel.current_trio_token().run_sync_soon

    def wake(_: object) -> None:
        with contextlib.suppress(RuntimeError):  # the loop has ended
            call_soon(done.set)

    future.add_done_callback(wake)
    with anyio.move_on_after(timeout):
        await done.wait()


class Semaphore:
    """Lets so many in at a time."""

    def __init__(self, value: int) -> None:
        self._inner = anyio.Semaphore(value)

    async def acquire(self, *, timeout: float) -> bool:
        with anyio.move_on_after(timeout):
            await self._inner.acquire()
            return True
        return False

    def release(self) -> None:
        self._inner.release()


class Limit:
    """A semaphore for each event loop, because a release cannot wake a task on another loop."""

    def __init__(self, value: int) -> None:
        self._value = value
        self._in_use: weakref.WeakValueDictionary[object, Semaphore] = weakref.WeakValueDictionary()

    def semaphore(self) -> Semaphore:
        """The running loop's semaphore. Keep it until its release: once no task refers to it, it is dropped with its loop."""
        loop = here()
        return self._in_use.get(loop) or self._in_use.setdefault(loop, Semaphore(self._value))


class Event:
    """Is set once. It may be made outside of an event loop."""

    def __init__(self) -> None:
        self._set = False
        self._waiting: anyio.Event | None = None

    def set(self) -> None:
        self._set = True
        if self._waiting is not None:
            self._waiting.set()

    def is_set(self) -> bool:
        return self._set

    async def wait(self, timeout: float) -> bool:
        """Whether it is set, at the latest after the timeout."""
        if not self._set:
            self._waiting = self._waiting or anyio.Event()
            with anyio.move_on_after(timeout):
                await self._waiting.wait()
        return self._set


class Background:
    """Runs a function beside the body of `async with`, which ends it."""

    def __init__(self, function: Callable[[Event], Coroutine[Any, Any, None]]) -> None:
        self._function, self._ended = function, Event()
        self._group = anyio.create_task_group()

    async def __aenter__(self) -> None:
        await self._group.__aenter__()
        self._group.start_soon(self._function, self._ended)

    async def __aexit__(self, *error: object) -> None:
        self._group.cancel_scope.cancel()
        await self._group.__aexit__(None, None, None)  # it would wrap the body's error in a group


def here() -> object:
    """The running event loop."""
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return anyio.lowlevel.current_token()  # trio


async def in_thread[T](function: Callable[..., T], *args: Any) -> T:
    """Calls a function that blocks, within anyio's limit on threads. It starts its own thread, because after a fork from C,
    anyio and trio would hand the function to an idle worker that no longer exists."""
    outcome, context = Future[T](), contextvars.copy_context()

    def run() -> None:
        try:
            outcome.set_result(context.run(function, *args))
        except BaseException as err:
            outcome.set_exception(err)

    async with anyio.to_thread.current_default_thread_limiter():
        _threads.start("hexr-blocking", run)
        with shielded():
            await wait_for_future(outcome, math.inf)
    return outcome.result()


async def result(given: Any) -> Any:
    """What a function of the user's returned, which may be a coroutine function."""
    return await given if inspect.isawaitable(given) else given


def shielded() -> anyio.CancelScope:
    """A context that is left when its body is done, also by a cancelled task."""
    return anyio.CancelScope(shield=True)
