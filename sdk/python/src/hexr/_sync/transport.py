# Generated from _async/transport.py by scripts/unasync.py.
"""Calls: a request is tried over borrowed connections until a node answers."""

from __future__ import annotations

import contextlib
import math
import time
from collections.abc import Callable
from functools import partial
from typing import Any

from .. import _api, _fork, _identity, _threads
from .._api import Request
from .._net import wire
from .._net.cluster import Cluster
from .._net.connection import Connection
from .._net.pool import Pool
from .._net.retry import Budget, Tries
from .._net.stream import Stream
from .._net.wire import CALLS, NO_ANSWER, BaseTransport, NotSent, busy, failure
from .._spiffe import Declared
from .._svids import Ask
from ..errors import HexrError, NotFoundError
from .arrival import in_role_thread

_PROBE_AFTER, _RETRY_AFTER = 1.0, 5.0  # seconds that a node has been silent on a request
_QUORUM_CHECK = 1.5  # seconds between a waiting call's looks at which nodes are down


class Transport(BaseTransport):
    """Safe over threads and fork. It owns no connection, so there is nothing to close."""

    def __init__(
        self, cluster: Cluster, declared: Declared, timeout: float | None, ask: Callable[[str, float, Cluster], str]
    ) -> None:
        """ask is `_whoami.ask`."""
        super().__init__(cluster, declared, timeout)
        self._ask: Ask = lambda spiffe_id, deadline: ask(spiffe_id, deadline, cluster)
        self._calls = _threads.Limit(CALLS)
        _fork.register(self)

    def call[T](self, request: Request[T] | HexrError, deadline: float = math.inf) -> T:
        """The answer of the first node that gives one, within the client's timeout.
        A call that is part of another one also ends at that one's deadline."""
        if isinstance(request, HexrError):
            raise request
        _fork.notice()
        tries = self.tries(mutation=bool(request.request_id))
        tries.deadline = min(tries.deadline, deadline)
        while True:
            free = self._calls.semaphore()
            if free.acquire(timeout=max(0.0, tries.deadline - time.monotonic())):
                try:
                    result = self._try(request, tries)
                finally:
                    free.release()
            else:
                result = busy(request.path)
            if not isinstance(result, HexrError):
                return result
            if has_new_certificate(result, tries, tries.deadline):
                continue
            try:
                pause = tries.pause(result)
            except HexrError as err:
                self.name_identity(err)
                raise
            _threads.sleep(pause)

    def _try[T](self, request: Request[T], tries: Tries) -> T | HexrError:
        if (local := wire.local) is not None:
            return local.send(request)
        if isinstance(pool := self._pool(tries), HexrError):
            return pool
        try:
            result = _exchange(request, pool, tries)
        except NO_ANSWER as err:
            result = failure(err, request.path)
        if isinstance(result, NotFoundError) or not isinstance(result, HexrError):
            self.nodes.served()
            if self.nodes.begin_refresh():
                with contextlib.suppress(*NO_ANSWER):
                    wait = min(_RETRY_AFTER, tries.deadline - time.monotonic())
                    self._learn_members(pool, Tries(self.nodes, self.budget, wait))
        return self.check_identity(result)

    def open(self, request: Request[Any], tries: Tries, silence: float) -> Connection | HexrError:
        """One try for a streamed response. The caller reads it and closes it."""
        if (local := wire.local) is not None:
            return local.send(request)
        if isinstance(pool := self._pool(tries), HexrError):
            return pool
        try:
            if self.nodes.begin_refresh():  # later, this would need a second connection
                self._learn_members(pool, tries)
            with contextlib.ExitStack() as unless_begun:
                connection = _borrow(pool, tries)
                unless_begun.callback(pool.give_back, connection)
                connection.send(request)
                status = complete(connection.read_status, connection.stream, silence)
                if status == 200:
                    self.nodes.served()
                    unless_begun.pop_all()
                    return connection
                refusal = request.answer(status, complete(connection.read_all, connection.stream, silence))
        except NO_ANSWER as err:
            refusal = failure(err, request.path)
        return self.check_identity(refusal)

    def _pool(self, tries: Tries) -> Pool | HexrError:
        """The pool of the current SVID. It returns its error, like a try: an earlier one may have been applied."""
        try:
            source = _identity.source()
            choose = partial(source.svid, self.declared, self._ask, tries.deadline)
            svid = choose() if source.ready(self.declared) else in_role_thread(self.declared, tries.deadline, choose)
        except HexrError as err:
            return err.with_traceback(None)
        self.svid = tries.svid = svid
        tries.begin()
        return self.cluster.pool(svid)

    def _learn_members(self, pool: Pool, tries: Tries) -> None:
        members = _exchange(_api.members(), pool, tries)
        if members and not isinstance(members, HexrError):
            self.nodes.learn(members)

    def forked(self) -> None:
        self.budget, self._calls = Budget(), _threads.Limit(CALLS)


def has_new_certificate(err: HexrError, tries: Tries, deadline: float = math.inf) -> bool:
    """Whether a node refused a certificate that has been replaced since, as after a change of the CA or a revocation.
    That is true at most once for a call."""
    if err.reason not in ("NO_IDENTITY", "BLOCKED") or tries.svid is None or tries.has_reread_certificate:
        return False
    tries.has_reread_certificate = True
    source = _identity.used_source()
    return source is not None and _threads.in_thread(source.has_replaced, tries.svid, deadline)


def _exchange[T](request: Request[T], pool: Pool, tries: Tries) -> T | HexrError:
    """Raises one of NO_ANSWER if the node gives none."""
    connection = _borrow(pool, tries)
    stream, deadline = connection.stream, tries.deadline
    try:
        connection.send(request)
        try:
            status = complete(connection.read_status, stream, _PROBE_AFTER, deadline)
        except TimeoutError:
            if time.monotonic() >= deadline:
                raise
            with pool.probing(connection, deadline):
                status = complete(connection.read_status, stream, _RETRY_AFTER, deadline)
        return request.answer(status, complete(connection.read_all, stream, _RETRY_AFTER, deadline))
    finally:
        pool.give_back(connection)


def _borrow(pool: Pool, tries: Tries) -> Connection:
    """Waits for a connection, or raises NotSent."""
    claim = pool.claim(tries.deadline)
    try:
        while not claim.done():
            left = tries.deadline - time.monotonic()
            if left <= 0 or tries.is_cluster_down():
                raise pool.why_none()
            _threads.wait_for_future(claim, min(left, _QUORUM_CHECK))
        if time.monotonic() >= tries.deadline:
            raise TimeoutError
        connection = claim.result()
    except BaseException as err:
        pool.withdraw(claim)
        if isinstance(err, OSError):
            raise NotSent from err
        raise
    tries.epoch = connection.epoch
    return connection


def complete[T](step: Callable[[], T], stream: Stream, silence: float, deadline: float = math.inf) -> T:
    """Repeats a step that would block. Raises TimeoutError at the deadline, or once no byte has moved for silence seconds.
    It looks at the socket once more after that time, so a process that wakes up late still finds its answer."""
    while True:
        looked_at = time.monotonic()
        with contextlib.suppress(BlockingIOError):
            return step()
        end = min(deadline, stream.active_at + silence)
        if looked_at >= end:
            raise TimeoutError
        _threads.wait_for_socket(stream.raw, stream.is_writing, max(0.0, end - time.monotonic()))
