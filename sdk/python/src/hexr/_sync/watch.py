# Generated from _async/watch.py by scripts/unasync.py.
"""Watching what changes."""

from __future__ import annotations

from collections.abc import Callable
from types import TracebackType
from typing import Any

from .. import _fork, _threads, _whoami
from .._cache import Cache
from .._events import SILENCE, Change, Query, WatchState
from .._net.cluster import Cluster
from .._net.connection import Connection
from .._net.nodes import Nodes
from .._net.wire import NO_ANSWER, failure
from .._spiffe import Declared
from ..errors import HexrError
from .transport import Transport, complete, has_new_certificate


class Watch:
    """An iterator over changes, each once and in order, that goes on at another node when one
    goes away. It ends when it is closed, and raises when this role may not watch any more.

    Entering it (``with``) waits until it has begun: what is read from then on, and changes, is
    seen as a change. A wait that is given up loses nothing. A forked child goes on with a connection
    of its own.
    """

    def __init__(
        self,
        nodes: Nodes,
        declared: Declared,
        timeout: float | None,
        query: Query,
        after: str | None,
        bookmarks: bool,
        cache: Cache[Any] | None = None,
        stalled: Callable[[HexrError], None] | None = None,
    ) -> None:
        self._stalled = stalled  # is told why the watch cannot resume
        self._cache = cache  # invalidated from here too, since the cache's own watch may lag
        # The watch begins at the client's node. It takes a copy, so that the end of its stream doesn't move the client's calls.
        self._transport = Transport(Cluster(nodes.copy()), declared, timeout, _whoami.ask)
        self._state = WatchState(query, self._transport, after, bookmarks)
        self._tries = self._transport.tries()  # of the latest stream
        self._closed = _threads.Event()
        self._ahead: Change | None = None  # came while it was entered
        self._forget()
        _fork.register(self)

    def _forget(self) -> None:
        self._lock = _threads.Lock()
        self._connection: Connection | None = None

    @property
    def cursor(self) -> str:
        """Of what was seen last: another watch goes on ``after`` it, on any node."""
        return self._state.cursor

    def __iter__(self) -> Watch:
        return self

    def __next__(self) -> Change:
        _fork.notice()
        with self._lock:
            ahead, self._ahead = self._ahead, None
            change = ahead or self._next(begin=False)
            if change is None:
                raise StopIteration
            if self._cache is not None:
                self._cache.note(change)
            return change

    def __enter__(self) -> Watch:
        _fork.notice()
        with self._lock:
            if not self._state.begun:
                self._ahead = self._next(begin=True)
                if self._cache is not None:  # this watch won't tell of earlier changes
                    self._cache.forget_all()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, err: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.close()

    def close(self) -> None:
        """Ends it, also for somebody who waits for a change."""
        _fork.notice()
        self._closed.set()
        connection = self._connection
        if not self._lock.locked():
            self._drop()
        elif connection is not None:  # who reads sees the end, and tidies up
            connection.stream.interrupt()
        self._transport.cluster.close()

    def forked(self) -> None:
        closed, self._closed = self._closed.is_set(), _threads.Event()
        if closed:
            self._closed.set()
        self._forget()
        self._state.restart()

    def _next(self, begin: bool) -> Change | None:
        """The next change; with begin none where the watch begins with a bookmark."""
        try:
            while not self._closed.is_set():
                event = self._state.take()
                if isinstance(event, Change) or (begin and self._state.begun):
                    return event if isinstance(event, Change) else None
                err = event or self._read()
                if err is not None:
                    self._recover(err)
        except BaseException as err:  # interrupted or cancelled: the stream is of no use any more
            self._drop()
            if isinstance(err, HexrError):
                self._closed.set()
                self._transport.cluster.close()
            raise
        self._drop()
        self._transport.cluster.close()
        return None

    def _recover(self, err: HexrError) -> None:
        """Leaves a stream that has failed, and waits for the next try. Raises err if there is none."""
        self._drop()
        if not self._closed.is_set() and not has_new_certificate(err, self._tries):
            pause = self._state.pause(err)
            if self._stalled is not None and self._state.is_stalled():
                self._stalled(err)
            self._closed.wait(pause)

    def _read(self) -> HexrError | None:
        """Waits for what a node sends."""
        if self._connection is None:
            request, self._tries = self._state.request()
            opened = self._transport.open(request, self._tries, SILENCE)
            if isinstance(opened, HexrError):
                return opened
            self._connection = opened
            if self._closed.is_set():
                return None
        try:
            chunk = complete(self._connection.read, self._connection.stream, SILENCE)
        except NO_ANSWER as err:
            return failure(err, "")
        return self._state.feed(chunk)

    def _drop(self) -> None:
        connection, self._connection = self._connection, None
        if connection is not None:
            connection.close()
