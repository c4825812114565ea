"""What a transport does without I/O: the limits of a try, who may be asked, and how an exchange
fails."""

from __future__ import annotations

import contextlib
import threading
import time
import weakref
from collections.abc import Generator
from contextvars import ContextVar
from typing import Any, Protocol, TypeVar

import httpcore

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
_QUORUM_WAIT = 2.5  # and of that while no node leads; each node waits for a leader itself, for two seconds
_AGENT = f"hexrd-python/{__version__}".encode()

NO_ANSWER = (httpcore.NetworkError, httpcore.ProtocolError, httpcore.TimeoutException)  # what `failure` takes

# When the current try ends: httpcore knows limits for each step alone.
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


class NotANode(httpcore.ConnectError):
    """The server's certificate is not one of a hexrd node of the trust domain that we look for."""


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


def remaining(timeout: float | None, late: type[httpcore.TimeoutException] = httpcore.ReadTimeout) -> float:
    """The step's timeout, cut at the end of the try. A try that is over raises."""
    left = try_deadline.get() - time.monotonic()
    if left <= 0:
        raise late
    return left if timeout is None else min(timeout, left)


def check_node(stream: Any, svid: Svid) -> None:
    """To be called before the first byte of a request is sent."""
    ids = peer_ids(stream.get_extra_info("ssl_object").getpeercert())
    if len(ids) != 1 or not is_node(ids[0], svid.cluster_domain):
        raise NotANode


def end_of_try(deadline: float) -> float:
    """When the next try ends: a node that hangs is left early."""
    return min(deadline, time.monotonic() + _EXCHANGE)


def origin(node: Address) -> httpcore.Origin:
    host, port = node
    return httpcore.Origin(b"https", host.encode(), port)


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

    def request(self, request: Request[Any], node: Address) -> httpcore.Request:
        host, port = node
        url = httpcore.URL(scheme=b"https", host=host.encode(), port=port, target=request.target.encode())
        return httpcore.Request(request.method, url, headers=headers(request, host, port), content=request.body)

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
            self.sockets.add(getattr(sock, "_sock", sock))  # asyncio and trio hand out wrappers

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
    """An exchange that gave no answer, in our words: httpcore's may quote what was sent."""
    if isinstance(err, NotANode):
        return IdentityError(
            "the server is not a hexrd node in this process's trust domain: check the addresses, the node's SVID expiry and the trust "
            "bundle. If the cluster is in another trust domain, set HEXR_TRUST_DOMAIN to it",
            reason=NOT_A_NODE,
            path=path,
        )
    what = "did not respond in time" if isinstance(err, httpcore.TimeoutException) else "can't be reached"
    unsent = isinstance(err, (httpcore.ConnectError, httpcore.ConnectTimeout))
    return UnavailableError(
        f"a node {what}: check the addresses in HEXR_ADDR, and that the nodes are running",
        code="UNAVAILABLE",
        reason=NOT_REACHED if unsent else "",
        path=path,
    )
