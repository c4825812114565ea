"""What a forked child must not share with its parent.

Objects register here, and are reset once in each child. After os.fork that happens at once. A fork from C, such as uWSGI's,
runs no hook, so every way into a registered object calls `notice` first.
"""

from __future__ import annotations

import _thread
import contextlib
import gc

# Imports under no_fork() make loggers, so a fork must take our lock before logging's. Later fork hooks run first.
import logging as logging
import os
import threading
import time
import weakref
from collections import deque
from typing import Protocol


class Forkable(Protocol):
    """Holds connections, keys, values or locks of this process."""

    def forked(self) -> None:
        """In a child, before any other use: drops all that was inherited. It must take no inherited lock, and send nothing."""


_objects: weakref.WeakSet[Forkable] = weakref.WeakSet()
_owner = os.getpid()  # the process whose state the objects hold
_reset_begun_in = _owner
_reset_locks: dict[int, threading.RLock] = {}  # by process, because an inherited one may be held


def notice() -> None:
    """Resets all registered objects if this process is a child that has not done so. Concurrent callers wait for that."""
    if (pid := os.getpid()) != _owner:
        with _reset_locks.setdefault(pid, threading.RLock()):
            if _reset_begun_in != pid:  # the reset itself also gets here
                _reset()


def register(obj: Forkable) -> None:
    """From now on obj is told about forks, for as long as it lives."""
    notice()
    _objects.add(obj)


_no_fork = _thread.RLock()  # gevent patches threading's, which then can fail to wake a native thread


def no_fork() -> threading.RLock:
    """A context that no fork falls into. What OpenSSL does belongs there: its locks are copied
    as they are, and a child would wait for ever for one that another thread held just then.
    Nothing in there may wait for anything."""
    notice()
    return _no_fork


_EXIT_LIMIT = 2.0  # seconds that forks wait for a thread's exit; a greenlet's native thread lives on
_exiting: deque[tuple[int, float]] = deque(maxlen=1024)  # native thread IDs, each with its deadline


def thread_exits() -> None:
    """A thread's last call. OpenSSL frees the thread's state under a process-wide lock after Python has left it,
    so a fork waits until Linux no longer lists the thread."""
    with no_fork():
        _exiting.append((threading.get_native_id(), time.monotonic() + _EXIT_LIMIT))


def _before_fork() -> None:
    no_fork().acquire()
    while _exiting:
        thread, deadline = _exiting.pop()
        is_other = thread != threading.get_native_id()
        while is_other and time.monotonic() < deadline and os.path.exists(f"/proc/self/task/{thread}"):
            time.sleep(0.001)


def _reset() -> None:
    global _no_fork, _owner, _reset_begun_in
    try:
        with contextlib.ExitStack() as each:  # one that raises must not leave the others with their parent's state
            if gc.isenabled():  # a finalizer would use objects that are not reset yet
                gc.disable()
                each.callback(gc.enable)
            _reset_begun_in, _no_fork = os.getpid(), _thread.RLock()
            for obj in list(_objects):
                each.callback(obj.forked)
    finally:
        _owner = _reset_begun_in


os.register_at_fork(before=_before_fork, after_in_parent=lambda: no_fork().release(), after_in_child=_reset)
