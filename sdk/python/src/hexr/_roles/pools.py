"""A pool's job runs as its submitter. A bare thread that a named role starts has no role, since it may later serve others.

Python has no hook for either, so this module wraps the standard library, but only in a process that may have several roles.
"""

from __future__ import annotations

import contextvars
import functools
import sys
import types
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from .. import _context, _fork
from .._call import Call
from .._context import Agent

_installed: set[Any] = set()  # the copies of the module threading


class Job:
    """A function that runs as an agent, or outside any. It carries no other context variable."""

    def __init__(self, agent: Agent | None, function: Callable[..., Any]) -> None:
        self._agent, self._function = agent, function

    def __call__(self, /, *args: Any, **kwargs: Any) -> Any:
        call = Call(self._function, args, kwargs)
        del args, kwargs  # they may hold what a traceback must not show
        with _context.entered(self._agent):
            return call()

    def __reduce__(self) -> tuple[Any, ...]:
        return _in_worker_process, (self._agent and self._agent.portable(), self._function)


def _in_worker_process(agent: Agent | None, function: Callable[..., Any]) -> Job:
    install()  # the job may use pools of its own
    return Job(agent, function)


def install() -> None:
    """Wraps the pools and Thread.start, once. ddtrace may unload their modules, and the new copies then need it again."""
    if sys.modules.get("threading") in _installed:
        return
    with _fork.no_fork():
        import threading

        if threading in _installed:
            return
        from concurrent.futures import Future, ProcessPoolExecutor, ThreadPoolExecutor
        from multiprocessing.pool import Pool

        _carry(ThreadPoolExecutor, "submit", 0)
        _carry(ProcessPoolExecutor, "submit", 0)
        _carry(Future, "add_done_callback", 0, "fn")
        for name in ("map", "starmap", "imap", "imap_unordered"):
            _carry(Pool, name, 0, "func")
        for name in ("apply_async", "map_async", "starmap_async"):
            _carry(Pool, name, 0, "func", 3, "callback", 4, "error_callback")
        _mark_bare_threads(threading.Thread)
        if "start" in vars(threading.Timer):  # OpenTelemetry gives it a copy of the earlier Thread.start
            _mark_bare_threads(threading.Timer)
        _installed.add(threading)


def _carry(cls: type, name: str, *functions: int | str) -> None:
    """Makes Jobs of a method's arguments at these positions, or with these names."""
    original = getattr(cls, name)

    def job(parameter: int | str, given: Any) -> Any:
        return Job(_context.here(), given) if parameter in functions and given is not None else given

    @functools.wraps(original)
    def method(self: object, /, *args: Any, **kwargs: Any) -> Any:
        call = Call(original, (self, *(job(*arg) for arg in enumerate(args))), {k: job(k, v) for k, v in kwargs.items()})
        del args, kwargs
        return call()

    setattr(cls, name, method)


def _mark_bare_threads(cls: Any) -> None:
    original = cls.start

    @functools.wraps(original)
    def start(self: Any) -> None:
        starter = _context.here()
        has_context = isinstance(self.__dict__.get("_context"), contextvars.Context)  # Thread(context=), from Python 3.14
        if starter is not None and starter.is_named and not has_context:
            job = Job(replace(starter, bare=True, owner=0), self.run)

            def run(_: object) -> None:
                self.__dict__.pop("run", None)  # a reference cycle
                job()

            self.run = types.MethodType(run, self)  # Sentry takes its __func__, and passes the thread
        original(self)

    cls.start = start
