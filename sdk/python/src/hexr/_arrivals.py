"""When to look for a missing role. SPIRE can issue a new pod's SVIDs seconds apart, and never says that they are complete."""

from __future__ import annotations

import math
import time

from . import _startup

YOUTH = 60.0  # seconds from the process's start in which roles are expected
WAIT = 15.0  # for each role, once
INTERVAL = 0.5  # between two fetches for a missing role


class Arrivals:
    """The schedule of one source of SVIDs, on the monotonic clock. Safe over threads."""

    def __init__(self, expected: bool) -> None:
        self._until = _startup.TIME + YOUTH if expected else -math.inf
        self._next_look = math.inf
        self._ends: dict[str, float] = {}  # of the waits, by role

    def looked(self) -> None:
        """Notes a fetch. What a young process has fetched may be incomplete, however much later it is used."""
        now = time.monotonic()
        self._next_look = now + INTERVAL if now < max([self._until, *self._ends.values()]) else math.inf

    def look_is_due(self) -> bool:
        return time.monotonic() >= self._next_look

    def expects(self, role: str) -> bool:
        """Whether a call that lacks the role should wait for it."""
        return bool(role) and time.monotonic() < self._ends.get(role, self._until)

    def begin_wait(self, role: str) -> None:
        """Calls share one wait for each role, so a mistyped role delays a service only once."""
        self._ends.setdefault(role, time.monotonic() + WAIT)
