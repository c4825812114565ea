"""What the blocking and the asynchronous transport have in common."""

from __future__ import annotations

import ssl
import threading
from typing import Protocol

import h11

from .. import _descriptors
from .._api import NOT_A_NODE, NOT_REACHED, Request
from .._identity import source
from .._spiffe import Declared
from .._svids import Svid
from ..errors import HexrError, IdentityError, InvalidRequestError, UnavailableError
from .cluster import Cluster
from .retry import Budget, Tries

CALLS = 20  # that a client makes at a time; further ones wait
_TIMEOUT = 30.0  # seconds for a call, where the caller says nothing
_QUORUM_WAIT = 2.5  # and of that while most nodes are down; each node waits for a leader itself, for two seconds

NO_ANSWER = (OSError, h11.ProtocolError)  # what `failure` takes

# Reasons for which the SVID, or the identity that it was mapped to, may be old.
_DEAD_SVID = ("LOGIN_ENDED", "SVID_EXPIRED")
_IDENTITY = (*_DEAD_SVID, NOT_A_NODE, "UNKNOWN_IDENTITY", "IDENTITY_CHANGED")


class LocalTransport(Protocol):
    """Answers requests in this process, without a network or an SVID."""

    def send[T](self, request: Request[T]) -> T | HexrError: ...


# While it is set, every request goes there. That includes those of clients that were made earlier, which would otherwise
# let a test write to a real cluster.
local: LocalTransport | None = None


class NotSent(OSError):
    """Connecting failed, so nothing of the request was sent. Its __cause__ says why."""


class BaseTransport:
    """A client's identity and limits, over the connections of a cluster."""

    def __init__(self, cluster: Cluster, declared: Declared, timeout: float | None) -> None:
        if timeout is not None and not (isinstance(timeout, (int, float)) and 0 < timeout <= threading.TIMEOUT_MAX):  # pyright: ignore[reportUnnecessaryIsInstance]
            raise InvalidRequestError("timeout must be a finite number of seconds above 0, or None for the default")
        self.cluster, self.nodes, self.declared, self.timeout = cluster, cluster.nodes, declared, timeout
        self.budget = Budget()
        self.svid: Svid | None = None  # of the latest try

    def tries(self, mutation: bool = False) -> Tries:
        if self.timeout is None:
            return Tries(self.nodes, self.budget, _TIMEOUT, mutation, _QUORUM_WAIT)
        return Tries(self.nodes, self.budget, self.timeout, mutation)

    def check_identity[T](self, result: T | HexrError) -> T | HexrError:
        """Has the SVID fetched again if it may be what is wrong. `_whoami.ask` expects other refusals, but it too would retry
        a dead SVID until its deadline."""
        if isinstance(result, HexrError) and result.reason in (_DEAD_SVID if self.declared.spiffe_id else _IDENTITY):
            source().refused()
        return result

    def name_identity(self, err: HexrError) -> None:
        """Notes who was refused."""
        if self.svid is not None:
            err.add_note(f"identity: {self.svid.spiffe_id}")


def busy(path: str) -> HexrError:
    """A call that got no connection in its time."""
    text = f"the client had {CALLS} other calls in flight: raise the timeout, or make fewer concurrent calls"
    return UnavailableError(text, code="UNAVAILABLE", reason=NOT_REACHED, path=path)


def failure(err: Exception, path: str) -> HexrError:
    """An exchange that gave no answer, in our words: h11's may quote what was sent."""
    unsent = isinstance(err, NotSent)
    cause = err.__cause__ if unsent else err
    if isinstance(cause, ssl.SSLCertVerificationError):
        return IdentityError(
            "the server is not a hexrd node in this process's trust domain: check the addresses, the node's SVID expiry and the trust "
            "bundle. If the cluster is in another trust domain, set HEXR_TRUST_DOMAIN to it",
            reason=NOT_A_NODE,
            path=path,
        )
    what = "did not respond in time" if isinstance(cause, TimeoutError) else "can't be reached"
    text = f"a node {what}: check the addresses in HEXR_ADDR, and that the nodes are running"
    if _descriptors.exhausted(cause):
        text = _descriptors.EXHAUSTED
    return UnavailableError(text, code="UNAVAILABLE", reason=NOT_REACHED if unsent else "", path=path)
