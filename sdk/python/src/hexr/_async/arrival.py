"""Waiting for a role off the event loop."""

from __future__ import annotations

import time
import weakref
from collections.abc import Callable

from .. import _arrivals, _identity, _tasks
from .._spiffe import Declared

_queues: weakref.WeakValueDictionary[tuple[object, Declared], _tasks.Semaphore] = weakref.WeakValueDictionary()


async def in_role_thread[T](declared: Declared, deadline: float, function: Callable[[], T]) -> T:
    """Calls a function that may wait for the declared role until the deadline. An event loop's calls for a late role take
    turns, so that they leave its other worker threads free: FastAPI serves requests on those."""
    loop = _tasks.here()
    if loop is None or not _identity.source().expects(declared):
        return await _tasks.in_thread(function)
    queue = _queues.setdefault((loop, declared), _tasks.Semaphore(1))
    has_turn = await queue.acquire(timeout=min(deadline - time.monotonic(), _arrivals.WAIT))
    try:
        return await _tasks.in_thread(function)  # without a turn, the wait is over, and it says why
    finally:
        if has_turn:
            queue.release()
