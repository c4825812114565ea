"""A cache that is kept current by a watch, in a thread."""

from __future__ import annotations

import contextlib
import logging
import threading
import time
from collections.abc import Callable
from functools import partial
from typing import Any

from . import _fork, _identity, _threads
from ._cache import Cache
from ._events import Change, Query
from ._net.retry import backoff
from ._net.wire import BaseTransport
from ._sync.watch import Watch
from .errors import HexrError

_log = logging.getLogger("hexr")

_BEGIN = 2.0  # seconds that a client's first read waits for the watch


class CacheWatcher:
    """Runs the watch of a cache from the first read on, until it is closed. Safe over threads; in a forked child it starts anew."""

    def __init__(self, cache: Cache[Any], shared: BaseTransport) -> None:
        self._cache, self._declared = cache, shared.declared
        self._new_watch = partial(Watch, shared.nodes, shared.declared, shared.timeout, Query(), None, True)
        self._reset()
        _fork.register(self)

    def _reset(self) -> None:
        self._lock = _threads.Lock()
        self._run: _Run | None = None
        self._changes = 0  # Source.changes when the run began

    def ready(self) -> bool:
        """Whether begin() would not wait."""
        run, source = self._run, _identity.used_source()
        if run is None or not run.tried.is_set():
            return False
        if source is None:
            return True
        return source.changes == self._changes and not source.should_look(self._declared)

    def begin(self) -> None:
        """Starts the watch. Only the first read waits for it, and briefly. While there is no watch, reads skip the cache."""
        if source := _identity.used_source():
            self._follow(source)
        with self._lock:
            if self._run is None:
                try:
                    self._run = _Run(self._cache, self._new_watch)
                except RuntimeError:  # the interpreter shuts down
                    return
            run = self._run
        if not run.tried.is_set():
            run.tried.wait(_BEGIN)
            run.tried.set()

    def _follow(self, source: _identity.Source) -> None:
        """Drops the cache and its watch if the process's identities have changed, since they may be another role's."""
        with contextlib.suppress(HexrError):  # the read reports it
            source.look_again(self._declared, time.monotonic() + _BEGIN)
        with self._lock:
            changes = source.changes
            if self._run is not None and changes != self._changes:
                self._run.abandon()
                self._run.stop()
                self._run = None
                self._cache.watch_lost()
            self._changes = changes

    def stop(self) -> None:
        """Ends the thread without waiting for it. The garbage collector may call this in any thread, also in that one."""
        _fork.notice()
        if (run := self._run) is not None:
            run.stop()

    def close(self) -> None:
        _fork.notice()
        with self._lock:
            run, self._run = self._run, None
        if run is not None:
            run.stop()
            run.thread.join()

    def forked(self) -> None:
        if self._run is not None:
            self._run.abandon()
        self._reset()


class _Outage:
    """Logs why the cache is off, once for each reason until it works again."""

    def __init__(self) -> None:
        self._reasons: set[str] = set()

    def report(self, err: HexrError) -> None:
        if err.reason not in self._reasons:
            self._reasons.add(err.reason)
            _log.warning("hexr: the cache is off until it can watch for changes, which it keeps trying: %s", str(err))

    def end(self) -> None:
        if self._reasons:
            self._reasons.clear()
            _log.info("hexr: the cache is on again")


class _Run:
    """One thread with its watch. It holds nothing that holds the client."""

    def __init__(self, cache: Cache[Any], watch: Callable[..., Watch]) -> None:
        self._outage = _Outage()
        self._cache, self._new_watch = cache, partial(watch, stalled=self._outage.report)
        self._watch = self._new_watch()
        self._stopped = False
        self._wake = threading.Event()
        self.tried = threading.Event()
        self.thread = _threads.Thread(target=self._main, name="hexr-cache", daemon=True)
        self.thread.start()

    def stop(self) -> None:
        self._stopped = True
        if threading.get_ident() != self.thread.ident:  # a collection there may have interrupted it with these locks held
            self._wake.set()
            self._watch.close()

    def abandon(self) -> None:
        """Makes it leave the cache alone. A forked child needs that too, since a greenlet survives the fork."""
        self._stopped = True
        self._cache = Cache(0, _threads.Lock)

    def _main(self) -> None:
        pauses = 0
        while not self._stopped:
            try:
                for change in self._watch:
                    self._tell(change)
                    if self._stopped:
                        self._watch.close()
                        break
                    pauses = 0
            except HexrError as err:  # this process may not watch: what it read may not be its any more
                self._outage.report(err)
            self._cache.watch_lost()
            self.tried.set()
            if self._stopped:
                return
            self._wake.wait(backoff(pauses, first=1.0, longest=60.0))
            pauses += 1
            self._watch = self._new_watch()

    def _tell(self, change: Change) -> None:
        self._cache.note(change)
        self._cache.watch_alive()
        self._outage.end()
        self.tried.set()
