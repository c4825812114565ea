"""Coroutines and generators keep the role of the call that returned them, although they run after it."""

from __future__ import annotations

import contextlib
import inspect
import weakref
from collections.abc import Awaitable
from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import Any, Self

from .. import _context
from .._call import Call
from .._context import Agent


def from_call(result: object, call: Call) -> Any:
    """As keep_role, except that an argument which is merely passed back remains the caller's."""
    return result if any(result is given for given in (*call.args, *call.kwargs.values())) else keep_role(result)


def keep_role(result: object) -> Any:
    """Ties a coroutine, a generator or a @contextmanager to the running role. Returns anything else as it is."""
    agent, kind = _context.here(), type(result)
    body: Any = result
    if agent is None or agent in _context.sole:
        return body
    if kind is CoroutineType or (kind is GeneratorType and inspect.isawaitable(result)):
        coroutine: Any = _await_as(agent, body)
        coroutine.__name__, coroutine.__qualname__ = body.__name__, body.__qualname__
        weakref.finalize(coroutine, body.close).atexit = False  # a task that is cancelled early never awaits the body
        return coroutine
    if kind is GeneratorType:
        return _Generator(agent, body)
    if kind is AsyncGeneratorType:
        return _AsyncGenerator(agent, body)
    if kind.__module__ == contextlib.__name__ and hasattr(body, "gen"):
        body.gen = keep_role(body.gen)
    return body


async def _await_as(agent: Agent, body: Awaitable[object]) -> Any:
    with _context.entered(agent):
        return keep_role(await body)


class _Proxy:
    """Stands for a generator. A wrapping generator would close it when dropped, even if its owner still uses it."""

    __slots__ = ("__weakref__", "_agent", "_body")

    def __init__(self, agent: Agent, body: Any) -> None:
        self._agent, self._body = agent, body

    def __getattribute__(self, name: str) -> Any:
        if name == "__class__" or not hasattr(type(self), name):  # frameworks ask inspect.isgenerator
            return getattr(self._body, name)
        return super().__getattribute__(name)

    def __del__(self) -> None:
        with _context.entered(self._agent):
            del self._body  # if this was the last reference, the generator's `finally` runs now


class _Generator(_Proxy):
    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Any:
        return self.send(None)

    def send(self, value: object) -> Any:
        resume = Call(self._body.send, (value,), {})
        del value  # no traceback through here shows it
        return self._step(resume)

    def throw(self, *error: object) -> Any:
        return self._step(Call(self._body.throw, error, {}))

    def close(self) -> Any:
        return self._step(Call(self._body.close, (), {}))

    def _step(self, resume: Call) -> Any:
        with _context.entered(self._agent):
            return resume()


class _AsyncGenerator(_Proxy):
    def __aiter__(self) -> Self:
        return self

    def __anext__(self) -> Awaitable[Any]:
        return self.asend(None)

    def asend(self, value: object) -> Awaitable[Any]:
        return self._step(Call(self._body.asend, (value,), {}))

    def athrow(self, *error: object) -> Awaitable[Any]:
        return self._step(Call(self._body.athrow, error, {}))

    def aclose(self) -> Awaitable[Any]:
        return self._step(Call(self._body.aclose, (), {}))

    async def _step(self, resume: Call) -> Any:
        with _context.entered(self._agent):
            return await resume()
