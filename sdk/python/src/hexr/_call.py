"""How decorators wrap functions, coroutines and generators. No value stays in our frames, where a traceback would show it."""

from __future__ import annotations

import functools
import inspect
import sys
from collections.abc import AsyncGenerator, Awaitable, Callable, Generator
from contextlib import AbstractContextManager, nullcontext
from typing import Any

from ._secret import REDACTED


class Call:
    """A call that is made later. It prints as [redacted]."""

    __slots__ = ("args", "function", "kwargs")

    def __init__(self, function: Callable[..., Any], args: tuple[Any, ...], kwargs: dict[str, Any]) -> None:
        self.function, self.args, self.kwargs = function, args, kwargs

    def __call__(self) -> Any:
        return self.function(*self.args, **self.kwargs)

    def __repr__(self) -> str:
        return REDACTED


def _first_step(body: AsyncGenerator[Any, Any]) -> Awaitable[Any]:
    """Starts a generator that its wrapper closes. The event loop must not know it, or it would close both at once."""
    hooks = sys.get_asyncgen_hooks()
    sys.set_asyncgen_hooks(firstiter=None, finalizer=lambda _: None)
    try:
        return body.asend(None)
    finally:
        sys.set_asyncgen_hooks(*hooks)


Step = Callable[[], AbstractContextManager[object]]


def wrap(
    function: Callable[..., Any],
    prepare: Callable[[Call], Call],
    prepare_async: Callable[[Call], Awaitable[Call]],
    within: Callable[[Call], AbstractContextManager[Step]] = lambda _: nullcontext(nullcontext),
    finish: Callable[[Any, Call], Any] = lambda result, _: result,
) -> Callable[..., Any]:
    """The function, of the kind that it is. Each call goes through prepare first, and runs within a context.

    That context gives a second one, which is entered only while the function's own code runs. A generator leaves it at
    each yield, so that its consumer is not in it. What a function or coroutine returns goes through finish, still in both.
    """

    def sync(*args: Any, **kwargs: Any) -> Any:
        call = Call(function, args, kwargs)
        del args, kwargs  # they may hold what a caller must not see in a traceback
        call = prepare(call)
        with within(call) as step, step():
            return finish(call(), call)

    async def coroutine(*args: Any, **kwargs: Any) -> Any:
        call = Call(function, args, kwargs)
        del args, kwargs
        call = await prepare_async(call)
        with within(call) as step, step():
            return finish(await call(), call)

    def generator(*args: Any, **kwargs: Any) -> Generator[Any, Any, Any]:
        call = Call(function, args, kwargs)
        del args, kwargs
        call = prepare(call)
        with within(call) as step:
            body: Generator[Any, Any, Any] = call()
            resume = Call(body.send, (None,), {})
            while True:
                try:
                    with step():
                        item = [resume()]  # emptied below: it may be a value
                except StopIteration as end:
                    return end.value
                try:
                    resume = Call(body.send, ((yield item.pop()),), {})
                except BaseException as err:
                    resume = Call(body.throw, (err,), {})

    async def async_generator(*args: Any, **kwargs: Any) -> AsyncGenerator[Any, Any]:
        call = Call(function, args, kwargs)
        del args, kwargs
        call = await prepare_async(call)
        with within(call) as step:
            body: AsyncGenerator[Any, Any] = call()
            resume = Call(_first_step, (body,), {})
            while True:
                try:
                    with step():
                        item = [await resume()]
                except StopAsyncIteration:
                    return
                try:
                    resume = Call(body.asend, ((yield item.pop()),), {})
                except BaseException as err:
                    resume = Call(body.athrow, (err,), {})

    wrapper: Callable[..., Any] = sync
    if inspect.isasyncgenfunction(function):
        wrapper = async_generator
    elif inspect.iscoroutinefunction(function):
        wrapper = coroutine
    elif inspect.isgeneratorfunction(function):
        wrapper = generator
    return functools.wraps(function)(wrapper)
