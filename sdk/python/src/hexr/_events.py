"""What a watch shows, and how it goes on over all the nodes that it goes to, without any I/O."""

from __future__ import annotations

import json
import re
import time
from collections import deque
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import TYPE_CHECKING, Any
from urllib.parse import urlencode

from . import _api
from ._api import Request
from ._net.retry import Tries, backoff, transient
from .errors import HexrError, IdentityError, InvalidRequestError, UnavailableError

if TYPE_CHECKING:
    from ._net.wire import BaseTransport

SILENCE = 7.0  # a node gives a bookmark every 2 s: after that long its watch is dead
_MAX_EVENT = 1 << 16
_RETRY = re.compile(rb"^retry: (\d{1,6})$", re.MULTILINE)  # milliseconds
_RESUME_WAIT = 20.0  # seconds for a connection
_STALLED_AFTER = 5.0  # seconds

_KINDS = ("bookmark", "resync", "put", "delete", "undelete", "destroy", "rotate", "overdue")
# A stream that has ended may still count for a while.
_RESUMABLE = ("SLOW_CONSUMER", "RATE_LIMITED", "TOO_MANY_IN_FLIGHT", "TOO_MANY_STREAMS", "SHEDDING")


@dataclass(frozen=True)
class Change:
    """What happened to a secret: never its value.

    ``kind`` is put, rotate, delete, undelete, destroy, overdue, or resync, which has no path:
    changes were lost, read again what matters. ``cursor`` is where a later watch goes on.
    """

    kind: str
    cursor: str
    index: int  # of the cluster's log
    time: datetime | None
    path: str = field(default="", repr=False)
    scope: str = field(default="", repr=False)
    version: int = 0


@dataclass(frozen=True)
class Query:
    """What is watched."""

    prefix: str = ""
    path: str | None = None
    scope: str | None = None

    def __post_init__(self) -> None:
        if self.path is not None:
            _api.check_path(self.path)
            if self.prefix:
                raise InvalidRequestError("watch either a prefix or a path, not both")
        _api.check_scope(self.scope)

    def request(self, after: str) -> Request[None]:
        parts = {"prefix": self.prefix, "path": self.path, "scope": self.scope, "after": after}
        given = {name: value for name, value in parts.items() if value}
        return Request("GET", "/v1/watch" + (f"?{urlencode(given)}" if given else ""), _not_events, path=self.path or "")


class WatchState:
    """What a watch asks the next node for, and what it shows: each change once, in order."""

    def __init__(self, query: Query, shared: BaseTransport, after: str | None, bookmarks: bool) -> None:
        self.cursor = after or ""  # of what was shown last
        self.begun = False  # an event came, from any node
        self._query, self._shared, self._bookmarks = query, shared, bookmarks
        self._node_answered = False  # an event came from this node
        self._tries: Tries | None = None
        self._pauses = 0  # since a node last answered
        self._resuming_since = 0.0
        self.restart()

    def restart(self) -> None:
        """What came and was not shown yet is asked for again."""
        self._rest = b""
        self._retry = 0.0  # seconds that this node asks for before the next try
        self._received: deque[Change | HexrError] = deque()

    def request(self) -> tuple[Request[None], Tries]:
        """What to ask, and within which limits."""
        self.restart()
        self._node_answered = False
        if self._tries is None or self.begun:
            self._tries = self._shared.tries()
        if self.begun:  # it resumes without end, and only needs to notice that it has stalled
            self._tries.deadline = time.monotonic() + _RESUME_WAIT
        return self._query.request(self.cursor), self._tries

    def feed(self, chunk: bytes) -> HexrError | None:
        """Takes what a node sent; none is the end of its stream."""
        if not chunk:
            return UnavailableError("the node closed the watch", code="UNAVAILABLE")
        *blocks, self._rest = (self._rest + chunk).split(b"\n\n")
        if len(self._rest) > _MAX_EVENT:
            return UnavailableError("a node sent no events", code="UNAVAILABLE")
        for block in blocks:
            self._received.append(event := _event(block))
            if isinstance(event, Change) and event.kind == "bookmark":
                self._retry = int(asked[1]) / 1000 if (asked := _RETRY.search(block)) else 0.0
        return None

    def take(self) -> Change | HexrError | None:
        """What is to be shown next; an error ends the node's stream."""
        while self._received:
            event = self._received.popleft()
            if isinstance(event, HexrError):
                return event
            moved = self.begun and not self._node_answered  # a bookmark that says so is no news
            self.begun = self._node_answered = True
            self.cursor = event.cursor
            if event.kind != "bookmark" or (self._bookmarks and not moved):
                return event
        return None

    def pause(self, err: HexrError) -> float:
        """The seconds until the next try; raises err where that would not go better."""
        nodes = self._shared.nodes
        if not self.begun and err.reason == "TOO_MANY_STREAMS" and self._pauses < len(nodes.addresses) - 1:
            nodes.leave(nodes.epoch)  # another node may have room
            self._tries, self._pauses = None, self._pauses + 1
            return 0.0
        if not self.begun and self._tries is not None:
            return self._tries.pause(err)
        if not _may_resume(err):
            raise err
        if err.reason != _api.NOT_REACHED:
            nodes.leave(nodes.epoch)
        if self._node_answered:
            self._resuming_since = time.monotonic() + self._retry
        self._pauses = 0 if self._node_answered else self._pauses + 1
        return max(backoff(self._pauses, first=0.02, longest=2.0), self._retry)

    def is_stalled(self) -> bool:
        """Whether resuming has failed for longer than a failover explains."""
        return self.begun and time.monotonic() - self._resuming_since >= _STALLED_AFTER


def _may_resume(err: HexrError) -> bool:
    silent = isinstance(err, IdentityError) and not err.reason and not err.declared  # the Workload API: it may come back
    return transient(err) or err.reason in _RESUMABLE or silent


def _event(block: bytes) -> Change | HexrError:
    """An event's data has all that its other lines say."""
    try:
        lines = block.split(b"\n")
        data = json.loads(b"\n".join(line[5:].strip() for line in lines if line.startswith(b"data:")))
        if b"event: error" in lines:
            return _api.error(data["error"], "")
        return _change(data)
    except (ValueError, LookupError, TypeError):
        return HexrError("unrecognized event: check that the SDK and server versions are compatible")


def _change(data: Mapping[str, Any]) -> Change:
    if data["type"] not in _KINDS:
        raise ValueError
    return Change(
        data["type"],
        str(data["cursor"]),
        int(data["index"]),
        _api.time(data["time"]),
        data.get("path", ""),
        data.get("scope", ""),
        int(data.get("version", 0)),
    )


def _not_events(data: object) -> None:
    raise ValueError
