"""What a transport does without I/O: the limits of a try, who may be asked, and how an exchange
fails."""

from __future__ import annotations

import contextlib
import socket
import ssl
import threading
import time
import weakref
from collections.abc import Generator
from contextvars import ContextVar
from typing import Any, Protocol, TypeVar

import h11

from . import __version__, _telemetry
from ._api import NOT_A_NODE, NOT_REACHED, Request
from ._config import Address
from ._identity import Svid, source
from ._probe import Probes
from ._retry import Budget, Nodes, Tries
from ._spiffe import Declared, is_node
from ._tls import peer_ids
from .errors import HexrError, IdentityError, InvalidRequestError, UnavailableError

T = TypeVar("T")

MAX_ANSWER = 32 << 20
CONNECTIONS = 20  # of a client: further calls wait for one, and opening more at once would make all of them late
CONNECT = 2.0  # seconds; a node that hangs is left early
_EXCHANGE = 5.0
_TIMEOUT = 30.0  # of a call, where the caller says nothing
_QUORUM_WAIT = 2.5  # and of that while most nodes are down; each node waits for a leader itself, for two seconds
_AGENT = f"hexrd-python/{__version__}".encode()

NO_ANSWER = (OSError, h11.ProtocolError)  # what `failure` takes

# When the current try ends: a socket's timeout limits only one step.
try_deadline: ContextVar[float] = ContextVar("hexr_try_deadline")

# Reasons for which the SVID, or what it was taken for, may be old.
_DEAD_SVID = ("LOGIN_ENDED", "SVID_EXPIRED")
_IDENTITY = (*_DEAD_SVID, NOT_A_NODE, "UNKNOWN_IDENTITY", "IDENTITY_CHANGED")

# The node whose answer is waited for; None where its silence says nothing.
awaited_node: ContextVar[Address | None] = ContextVar("hexr_awaited_node", default=None)


class LocalTransport(Protocol):
    """Answers requests in this process, without a network or an SVID."""

    def send(self, request: Request[T]) -> T | HexrError: ...


# While it is set, every request goes there. That includes those of clients that were made earlier, which would otherwise
# let a test write to a real cluster.
local: LocalTransport | None = None


class NotSent(OSError):
    """Connecting failed, so nothing of the request was sent. Its __cause__ says why."""


@contextlib.contextmanager
def until(end: float, node: Address | None = None) -> Generator[None]:
    """A try that ends then, or with the one that it is a part of; where it asks a node, it leaves
    one that hangs earlier."""
    was_end, was_node = try_deadline.set(min(end, try_deadline.get(end))), awaited_node.set(node)
    try:
        yield
    finally:
        try_deadline.reset(was_end)
        awaited_node.reset(was_node)


def remaining(timeout: float | None) -> float:
    """The step's timeout, cut at the end of the try. A try that is over raises."""
    left = try_deadline.get() - time.monotonic()
    if left <= 0:
        raise TimeoutError
    return left if timeout is None else min(timeout, left)


def check_node(tls: ssl.SSLObject, svid: Svid) -> None:
    """To be called before the first byte of a request is sent."""
    ids = peer_ids(tls.getpeercert())
    if len(ids) != 1 or not is_node(ids[0], svid.cluster_domain):
        raise ssl.SSLCertVerificationError("not a hexrd node of the trust domain")


def end_of_try(deadline: float) -> float:
    """When the next try ends: a node that hangs is left early."""
    return min(deadline, time.monotonic() + _EXCHANGE)


class BaseTransport:
    """What the blocking and the asynchronous transport have in common. A forked child starts with none of its
    parent's connections."""

    def __init__(self, nodes: Nodes, declared: Declared, timeout: float | None) -> None:
        if timeout is not None and not (isinstance(timeout, (int, float)) and 0 < timeout <= threading.TIMEOUT_MAX):  # pyright: ignore[reportUnnecessaryIsInstance]
            raise InvalidRequestError("timeout must be a finite number of seconds above 0, or None for the default")
        self.nodes, self.declared, self.timeout = nodes, declared, timeout
        self.budget = Budget()
        self.probes = Probes()
        self.svid: Svid | None = None  # the newest: connections of others are not used again
        self.sockets: weakref.WeakSet[Any] = weakref.WeakSet()

    def tries(self, mutation: bool = False) -> Tries:
        if self.timeout is None:
            return Tries(self.nodes, self.budget, _TIMEOUT, mutation, _QUORUM_WAIT)
        return Tries(self.nodes, self.budget, self.timeout, mutation)

    def check_identity(self, result: T | HexrError) -> T | HexrError:
        """Has the SVID fetched again if it may be what is wrong. `_whoami.ask` expects other refusals, but it too would retry
        a dead SVID until its deadline."""
        if isinstance(result, HexrError) and result.reason in (_DEAD_SVID if self.declared.spiffe_id else _IDENTITY):
            source().refused()
        return result

    def name_identity(self, err: HexrError) -> None:
        """Notes who was refused."""
        if self.svid is not None:
            err.add_note(f"identity: {self.svid.spiffe_id}")

    def track(self, sock: Any) -> None:
        with contextlib.suppress(TypeError):  # uvloop's sockets take no weak references, and can't be closed
            # asyncio and trio hand out wrappers. gevent's socket has a _sock too, but closing that aborts its event loop.
            self.sockets.add(sock if isinstance(sock, socket.socket) else getattr(sock, "_sock", sock))

    def drop(self) -> None:
        """Closes the descriptors of a parent's connections, without a word to their peers."""
        for sock in list(self.sockets):
            with contextlib.suppress(Exception):
                sock.close()
        self.sockets = weakref.WeakSet()
        self.budget = Budget()


def headers(request: Request[Any], host: str, port: int) -> list[tuple[bytes, bytes]]:
    authority = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
    out = [(b"Host", authority.encode()), (b"Accept", b"application/json"), (b"User-Agent", _AGENT)]
    if request.method in ("PUT", "POST"):
        out += [(b"Content-Type", b"application/json"), (b"Content-Length", b"%d" % len(request.body))]
    if request.request_id:
        out.append((b"Idempotency-Key", request.request_id.encode()))
    trace = _telemetry.traceparent()
    if trace:
        out.append((b"traceparent", trace.encode()))
    return out


def busy(path: str) -> HexrError:
    """A call that got no connection in its time."""
    text = f"the client had {CONNECTIONS} other calls in flight: raise the timeout, or make fewer concurrent calls"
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
    return UnavailableError(
        f"a node {what}: check the addresses in HEXR_ADDR, and that the nodes are running",
        code="UNAVAILABLE",
        reason=NOT_REACHED if unsent else "",
        path=path,
    )
