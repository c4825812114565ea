"""When a call is tried again."""

from __future__ import annotations

import math
import random
import threading
import time

from .._api import NOT_A_NODE, NOT_REACHED, OUTCOME_UNKNOWN
from .._svids import Svid
from ..errors import HexrError, InvalidRequestError, NotFoundError, ThrottledError, UnavailableError, VersionConflictError
from .nodes import Nodes

_BUDGET_RATE = 50.0  # retries a second and client; the rest wait for their turn
_BUDGET_BURST = 100.0
_ELECTION_WAIT = 12.0  # seconds without a leader that a call outlasts, unless most nodes are down
RETRY_FOR = 300.0  # seconds that the cluster surely knows a mutation's request id (RetryFor in api/hexr/v1)

_NOT_APPLIED = (NOT_REACHED, "NO_LEADER", "OVERLOADED", "STOPPING", "STALE", "CLOSED")  # reasons of an UnavailableError
_SAME_FOR_EACH_TRY = ("DENIED", "WRONG_CLASS", "QUOTA", "TOO_MANY_KEYS", "UNKNOWN_METHOD")


def backoff(earlier: int, first: float, longest: float) -> float:
    """The seconds to pause after that number of earlier pauses. They double from first to longest, and vary by half."""
    return min(longest, first * 2.0 ** min(earlier, 30)) * random.uniform(0.5, 1.5)


def transient(err: HexrError) -> bool:
    """Whether another try, at another node or later, may go better and does no harm."""
    if isinstance(err, ThrottledError):
        return err.reason in ("RATE_LIMITED", "TOO_MANY_IN_FLIGHT", "SHEDDING")
    return isinstance(err, UnavailableError) or err.reason in ("SVID_EXPIRED", "LOGIN_ENDED", NOT_A_NODE)


def _may_be_applied(err: HexrError) -> bool:
    """Whether a change whose try ended so may have been applied, or may be yet."""
    return isinstance(err, UnavailableError) and not isinstance(err, ThrottledError) and err.reason not in _NOT_APPLIED


def _after_doubt(last: HexrError) -> HexrError:
    """The error of a change of which one try may have been applied. It is OUTCOME_UNKNOWN, unless the last error was decided in
    the log or holds for every try."""
    final = isinstance(last, (InvalidRequestError, NotFoundError, VersionConflictError))
    if final or last.reason in (OUTCOME_UNKNOWN, *_SAME_FOR_EACH_TRY):
        return last
    text = f"the change may or may not have been applied; the last attempt failed with: {last}"
    return UnavailableError(text, code="UNAVAILABLE", reason=OUTCOME_UNKNOWN, request_id=last.request_id, path=last.path)


class Budget:
    """Bounds how many retries of all calls of a client there are: a cluster in trouble must
    not be met by a storm. Safe over threads."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._tokens = _BUDGET_BURST
        self._at = time.monotonic()

    def take(self, within: float) -> float:
        """Returns the seconds until the next free turn, and takes that turn if it comes within that many. A call that
        gives up must take none, or a long outage would use up the turns of the minutes after it."""
        with self._lock:
            now = time.monotonic()
            self._tokens = min(_BUDGET_BURST, self._tokens + (now - self._at) * _BUDGET_RATE)
            self._at = now
            wait = max(0.0, (1 - self._tokens) / _BUDGET_RATE)
            if wait < within:
                self._tokens -= 1
            return wait


class Tries:
    """The tries of one call, within its deadline. What a mutation says of its outcome holds
    for all of them."""

    def __init__(
        self, nodes: Nodes, budget: Budget, timeout: float, mutation: bool = False, quorum_wait: float = math.inf
    ) -> None:
        self._nodes, self._budget, self._mutation = nodes, budget, mutation
        self._in_doubt = False  # a try may have been applied, or may be yet
        self.deadline = time.monotonic() + (min(timeout, RETRY_FOR) if mutation else timeout)
        self._quorum_wait = quorum_wait
        self._failed = 0
        self._met_node = False  # then the trust bundle is right, whatever other addresses show
        self.begin()
        self._stayed = False
        self._no_leader: HexrError | None = None
        self.epoch: int | None = None  # of the current try's connection, once it has one
        self.svid: Svid | None = None  # of the latest try that had one
        self.has_reread_certificate = False

    def begin(self) -> None:
        """A try begins. The time that the first one waited for its turn and its SVID says nothing about the cluster."""
        if self._failed == 0:
            self._began = time.monotonic()

    def pause(self, err: HexrError) -> float:
        """The seconds to wait before the next try; raises err, or that it is not known, when there is none."""
        self._failed += 1
        self._in_doubt = self._in_doubt or (self._mutation and _may_be_applied(err))
        if err.reason == "LOGIN_ENDED":  # that node has a leader, and the others may not know the new login at once
            self._quorum_wait = math.inf
        if err.reason == "NO_LEADER":
            self._no_leader = err
        if not self._stays(err):
            self._nodes.leave(self.epoch)
        self.epoch = None
        if not transient(err):
            raise self._last(err)
        self._met_node = self._met_node or err.reason not in (NOT_A_NODE, NOT_REACHED)
        pause = self._backoff()
        left = 0.0 if self._is_hopeless(err) else self.deadline - time.monotonic() - pause
        turn = self._budget.take(left)
        if turn >= left:
            raise self._last(err)
        return pause + turn

    def _stays(self, err: HexrError) -> bool:
        """Whether calls stay with the node that gave this error."""
        if not transient(err):
            return type(err) is not HexrError  # such as INTERNAL; after a refusal such as NotFoundError the node works
        if err.reason == "CLOSED":  # every node says so
            return True
        if err.reason == "SHEDDING":
            return not self._nodes.may_leave_shedding(self.epoch)
        if isinstance(err, ThrottledError):
            return len(self._nodes.proven) == 1
        # A node that lost its leader during the call gets one more try: it is alive and will know the new leader, while the
        # next node may be the lost one.
        self._stayed = err.reason == OUTCOME_UNKNOWN and not self._stayed
        return self._stayed

    def is_cluster_down(self) -> bool:
        """Whether to stop waiting for a connection. A node that accepts one and is slow is never a reason."""
        down, waited = self._nodes.down(), time.monotonic() - self._began
        if len(down) > len(self._nodes.addresses) // 2:
            return waited >= self._quorum_wait
        return down >= self._nodes.proven and self._outlasted_election()

    def _outlasted_election(self) -> bool:
        return time.monotonic() - self._began >= max(self._quorum_wait, _ELECTION_WAIT)

    def _is_hopeless(self, err: HexrError) -> bool:
        """Whether to give up before the deadline: no address is a node's, or the cluster has no quorum."""
        retried = self._failed > 1
        if err.reason == NOT_A_NODE:  # the first one made the process fetch its trust bundle again
            return retried and not self._met_node
        # A node gives the same answer during an election, when it is cut off, and when the quorum is lost.
        if err.reason == "NO_LEADER" and retried and self._outlasted_election():
            return True
        return err.reason in ("NO_LEADER", NOT_REACHED) and self.is_cluster_down()

    def _backoff(self) -> float:
        """No pause until each node had its try."""
        beyond = self._failed - len(self._nodes.addresses)
        return 0.0 if beyond < 0 else backoff(beyond, first=0.02, longest=0.5)

    def _last(self, err: HexrError) -> HexrError:
        """The error of the call, whose last try ended with err."""
        # A node that knows no leader tells more about an outage than one that is silent.
        if isinstance(err, UnavailableError) and err.reason in (NOT_REACHED, ""):
            err = self._no_leader or err
        return _after_doubt(err) if self._in_doubt else err
