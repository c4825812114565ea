"""Waiting, locks and work on the side, for tasks of asyncio and trio. `_threads` has the same names
for threads: what stands in `_async` is written with these, and `_sync` is generated from it."""

from __future__ import annotations

import asyncio
import inspect
import socket
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

import anyio
import anyio.abc
import anyio.to_thread

T = TypeVar("T")

Lock = anyio.Lock
sleep = anyio.sleep


class Socket:
    """A TCP connection. It raises OSError, which includes TimeoutError."""

    def __init__(self, stream: anyio.abc.SocketStream) -> None:
        self._stream = stream
        self.raw = stream.extra(anyio.abc.SocketAttribute.raw_socket)

    async def read(self, size: int, timeout: float) -> bytes:
        try:
            with anyio.fail_after(timeout):
                return await self._stream.receive(size)
        except anyio.EndOfStream:
            return b""
        except (anyio.BrokenResourceError, anyio.ClosedResourceError) as err:
            raise ConnectionError from err

    async def write(self, data: bytes, timeout: float) -> None:
        try:
            with anyio.fail_after(timeout):
                await self._stream.send(data)
        except (anyio.BrokenResourceError, anyio.ClosedResourceError) as err:
            raise ConnectionError from err

    async def aclose(self) -> None:
        with shielded():
            await self._stream.aclose()


async def connect(host: str, port: int, timeout: float) -> Socket:
    with anyio.fail_after(timeout):
        return Socket(await anyio.connect_tcp(host, port))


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
    """The event loop, to which connections belong."""
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return anyio.lowlevel.current_token()  # trio


def has_ended(loop: object) -> bool:
    """Whether what `here` returned earlier can never run again. Only asyncio's loops can pause."""
    return not isinstance(loop, asyncio.AbstractEventLoop) or loop.is_closed()


async def in_thread(function: Callable[..., T], *args: Any) -> T:
    """Calls a function that blocks."""
    return await anyio.to_thread.run_sync(function, *args)


async def look_up(host: str, timeout: float) -> list[str]:
    """The IP addresses of a name, or an OSError."""
    with anyio.fail_after(timeout):
        return [str(record[4][0]) for record in await anyio.getaddrinfo(host, None, type=socket.SOCK_STREAM)]


async def result(given: Any) -> Any:
    """What a function of the user's returned, which may be a coroutine function."""
    return await given if inspect.isawaitable(given) else given


def shielded() -> anyio.CancelScope:
    """A context that is left when its body is done, also by a cancelled task."""
    return anyio.CancelScope(shield=True)


async def interrupt(stream: Socket) -> None:
    """Ends a connection, also for the task that reads from it."""
    await stream.aclose()


def when_collected(obj: object, close: Callable[[], object]) -> None:
    """Nothing: an event loop's connections can't be closed without it."""
