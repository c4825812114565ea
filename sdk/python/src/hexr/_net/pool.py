"""The connections of one SVID to one cluster."""

from __future__ import annotations

import contextlib
import math
import threading
import time
from collections import deque
from collections.abc import Generator
from concurrent.futures import Future

from .. import _fork, _threads
from .._svids import Svid
from .connection import Connection
from .nodes import Nodes
from .race import Race

MAX_IDLE = 64
_SERVED_FOR = 1.0  # seconds after an answer in which its node counts as working
_LINGER = 2.0  # seconds that a race continues after a call gave up, so that short timeouts also lead past a hung node

Claim = Future[Connection]


class Pool:
    """Lends connections in the order of the claims. While a claim waits, a thread makes new ones, one at a time.
    Safe over threads."""

    def __init__(self, nodes: Nodes, svid: Svid) -> None:
        self.svid, self._nodes = svid, nodes
        self.claimed_at = time.monotonic()
        self.epoch: int | None = None  # of its newest connection
        self._connected_at = self._wanted_until = self._last_deadline = -math.inf
        self._answered: tuple[int | None, float] = (None, -math.inf)  # the epoch and time of the latest answer
        self._max_idle = MAX_IDLE
        self._closed = False
        self._reset()
        _fork.register(self)

    def _reset(self) -> None:
        self._lock = threading.RLock()  # the garbage collector may close a watch's pool in any thread
        self._idle: deque[Connection] = deque()  # the oldest first
        self._claims: deque[Claim] = deque()
        self._silent: set[Connection] = set()  # lent, and being probed
        self._race: Race | None = None

    def claim(self, deadline: float = math.inf) -> Claim:
        """Asks for a connection. The caller must give it back, or withdraw the claim."""
        claim = Claim()
        with self._lock:
            self.claimed_at = time.monotonic()
            if self._closed:
                claim.set_exception(ConnectionAbortedError())
            elif connection := self._take_idle():
                claim.set_result(connection)
            else:
                self._claims.append(claim)
                self._last_deadline = max(self._last_deadline, deadline + _LINGER)
        self._start_race()
        return claim

    def withdraw(self, claim: Claim) -> None:
        with self._lock:
            if claim in self._claims:
                self._claims.remove(claim)
                self._wanted_until = time.monotonic() + _LINGER
            elif claim.done() and claim.exception() is None:
                self.give_back(claim.result())

    def give_back(self, connection: Connection) -> None:
        """Closes the connection, unless another call can use it."""
        with self._lock:
            if self._is_current(connection):
                if connection.has_served:
                    self._answered = (connection.epoch, connection.stream.active_at)
                self._pass_on(connection)
            else:
                connection.close()

    @contextlib.contextmanager
    def probing(self, silent: Connection, deadline: float) -> Generator[None]:
        """Races for a new connection while the caller keeps waiting for a silent one. If another node wins, the silent one
        is interrupted. A node that only waits for a quorum wins itself, since it still answers handshakes. Behind a
        load balancer the winner says nothing about that node, so only another record counts."""
        with self._lock:
            has_answered_since = silent.epoch == self.epoch and self._connected_at > silent.stream.active_at
            if not has_answered_since:
                self._silent.add(silent)
                self._last_deadline = max(self._last_deadline, deadline + _LINGER)
        try:
            self._start_race()
            yield
        finally:
            with self._lock:
                self._silent.discard(silent)

    def why_none(self) -> OSError:
        """Why a claim is still waiting."""
        race = self._race
        return race.why_no_winner() if race else ConnectionError()

    def retire(self) -> None:
        """From now on it keeps no idle connection. Calls that already use it continue."""
        with self._lock:
            self._max_idle = 0
            self._trim()

    def close(self) -> None:
        """Retires it, and fails all claims from now on."""
        with self._lock:
            self._closed = True
            self.retire()
            self._fail(ConnectionAbortedError())
            if self._race is not None:
                self._race.cancel()

    def forked(self) -> None:
        if self._race is not None:
            self._race.cancel()  # a greenlet survives the fork
        self._reset()

    def _is_current(self, connection: Connection) -> bool:
        return connection.epoch == self._nodes.epoch and connection.is_reusable()

    def _take_idle(self) -> Connection | None:
        while self._idle:
            connection = self._idle.pop()
            if self._is_current(connection):
                if connection.is_open():
                    return connection
                if connection.has_served:  # that is how a stopping node sheds its clients
                    self._nodes.leave(connection.epoch)
            connection.close()
        return None

    def _pass_on(self, connection: Connection) -> None:
        if self._claims:
            self._claims.popleft().set_result(connection)
        else:
            self._idle.append(connection)
            self._trim()

    def _trim(self) -> None:
        while self._idle:
            if len(self._idle) <= self._max_idle and self._is_current(self._idle[0]):
                return
            self._idle.popleft().close()

    def _fail(self, err: Exception) -> None:
        self._wanted_until = -math.inf
        self._silent.clear()
        while self._claims:
            self._claims.popleft().set_exception(err)

    def _is_wanted(self) -> bool:
        """A caller that runs the race itself, for lack of a thread, cannot withdraw at its deadline."""
        now = time.monotonic()
        call_waits = bool(self._claims or self._silent) and now < self._last_deadline
        return call_waits or now < self._wanted_until

    def _is_served(self) -> bool:
        epoch, at = self._answered
        return epoch == self._nodes.epoch and time.monotonic() - at < _SERVED_FOR

    def _needs_race(self) -> bool:
        return self._race is None and self._is_wanted()

    def _start_race(self) -> None:
        if self._needs_race():
            _threads.start("hexr-connect", self._run_race)

    def _run_race(self) -> None:
        """The thread registers its race itself, so a caller that a signal interrupts cannot leave one that never runs."""
        with self._lock:
            if not self._needs_race():
                return
            self._race = race = Race(self._nodes, self.svid, self._is_wanted, self._is_served)
        result: Connection | Exception | None
        try:
            result = race.run()
        except Exception as err:
            result = err
        with self._lock:
            if self._race is not race:  # in a forked child
                return
            self._race = None
            if isinstance(result, Exception):
                self._fail(result)
            elif result is not None:
                self._add(result)
        self._start_race()

    def _add(self, winner: Connection) -> None:
        self.epoch, self._connected_at = winner.epoch, time.monotonic()
        self._wanted_until = -math.inf
        while self._silent:
            if (silent := self._silent.pop()).record != winner.record:
                silent.stream.interrupt()
        self._pass_on(winner)
