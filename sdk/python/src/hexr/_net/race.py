"""Connecting: a short timer starts a second attempt elsewhere, but does not end the first. The first to finish wins."""

from __future__ import annotations

import random
import selectors
import socket
import ssl
import time
from collections.abc import Callable
from dataclasses import dataclass

from .. import _threads
from .._config import Address
from .._svids import Svid
from .connection import Connection
from .lookup import Lookup, is_name
from .nodes import Nodes
from .stream import Stream

FIRST_TURN, LONGEST_TURN = 0.3, 3.0  # seconds of a node's silence until the next attempt starts
_LIMIT = 20.0  # seconds for a lookup, and again for an attempt
_LONGEST_PAUSE = 0.5  # seconds between two rounds


@dataclass(frozen=True)
class _Attempt:
    stream: Stream
    address: Address
    record: Address
    deadline: float


class Race:
    """Makes one connection. It blocks, and belongs to one thread."""

    def __init__(self, nodes: Nodes, svid: Svid, is_wanted: Callable[[], bool], is_served: Callable[[], bool]) -> None:
        """is_served says whether the current node is answering calls on other connections."""
        self._is_wanted, self._is_served = is_wanted, is_served
        self._nodes, self._svid, self._epoch = nodes, svid, nodes.epoch
        self._attempts: list[_Attempt] = []  # at most two, the older one first
        self._winner: Connection | None = None
        self._cancelled = False
        self._untrusted: ssl.SSLCertVerificationError | None = None
        self._start_error: OSError | None = None  # why the latest attempt could not start
        # A nearby node that keeps refusing calls must not win every race against distant ones.
        self._turn = FIRST_TURN * 2.0 ** min(max(nodes.failures - 1, 0), 3)

    def run(self) -> Connection | None:
        """Starts attempts while a connection is wanted. After that it only finishes them, for the next call.
        Raises SSLCertVerificationError if it has met a server that is no node, and the others have had their time."""
        rounds = 0
        try:
            while self._must_rest() and not self._is_over():
                self._wait(FIRST_TURN)
            while not self._is_over():
                if self._is_wanted():
                    self._run_round(self._nodes.round(rounds))
                    rounds += 1
                elif not self._attempts:
                    break
                slow_node_may_win = bool(self._attempts) and self._turn < LONGEST_TURN
                if self._untrusted is not None and not slow_node_may_win and not self._is_over():
                    raise self._untrusted
                self._wait(random.SystemRandom().uniform(0, _LONGEST_PAUSE))
            return self._winner
        finally:
            for attempt in self._attempts:
                attempt.stream.close()

    def why_no_winner(self) -> OSError:
        """Any thread may ask."""
        return self._untrusted or (TimeoutError() if self._attempts else self._start_error or ConnectionError())

    def cancel(self) -> None:
        """Makes run return after its current wait. Any thread may call it."""
        self._cancelled = True

    def _must_rest(self) -> bool:
        return time.monotonic() < self._nodes.crowded_until and self._is_served() and self._is_wanted()

    def _is_over(self) -> bool:
        return self._winner is not None or self._cancelled

    def _run_round(self, addresses: list[Address]) -> None:
        for address in addresses:
            for record in self._look_up(address):
                self._take_turn(address, record)
                if self._is_over() or not self._is_wanted():
                    return
            if self._is_over():
                return

    def _look_up(self, address: Address) -> tuple[Address, ...]:
        if not is_name(address):
            return (address,)
        try:
            lookup = Lookup(address)
        except OSError as err:
            self._could_not_start(address, err)
            return ()
        with lookup.done:
            self._wait(_LIMIT, lookup.done)
        if self._is_over():
            return ()
        self._start_error = lookup.error
        self._nodes.note(address, accepted=bool(lookup.records))
        return self._nodes.resolved(address, lookup.records)

    def _take_turn(self, address: Address, record: Address) -> None:
        """Starts an attempt, and waits until it fails or its turn is over."""
        if len(self._attempts) == 2:
            self._attempts.pop().stream.close()
        try:
            attempt = _Attempt(Stream(record, self._svid), address, record, time.monotonic() + _LIMIT)
        except OSError as err:
            self._could_not_start(record, err)
            return
        self._start_error = None
        self._attempts.append(attempt)
        while attempt in self._attempts and not self._is_over():
            if self._is_served():  # a busy node delays handshakes, and a move would cost all the connections that work
                self._poll(time.monotonic() + self._turn)
            elif not self._poll(attempt.stream.active_at + self._turn) and not self._is_served():  # own delays do not count
                self._nodes.note(record, attempt.stream.accepted)
                self._turn = min(2 * self._turn, LONGEST_TURN)
                return

    def _could_not_start(self, record: Address, err: OSError) -> None:
        self._start_error = err.with_traceback(None)
        self._nodes.note(record, accepted=False)

    def _wait(self, seconds: float, signal: socket.socket | None = None) -> None:
        """Lets the attempts continue for that long, or until the signal is readable."""
        end = time.monotonic() + seconds
        while time.monotonic() < end and not self._is_over():
            if signal in self._poll(end, signal):
                return

    def _poll(self, end: float, signal: socket.socket | None = None) -> list[object]:
        """Waits for any socket, advances the attempts, and returns the sockets that were ready."""
        with _threads.new_selector() as selector:
            if signal is not None:
                selector.register(signal, selectors.EVENT_READ)
            for stream in (attempt.stream for attempt in self._attempts):
                selector.register(stream.raw, selectors.EVENT_WRITE if stream.is_writing else selectors.EVENT_READ)
            ready: list[object] = [key.fileobj for key, _ in selector.select(max(0.0, end - time.monotonic()))]
        for attempt in list(self._attempts):
            if attempt.stream.raw in ready and not self._is_over():
                self._advance(attempt)
            elif time.monotonic() >= attempt.deadline:
                self._drop(attempt)
        return ready

    def _advance(self, attempt: _Attempt) -> None:
        try:
            attempt.stream.handshake()
        except BlockingIOError:
            pass
        except OSError as err:
            if isinstance(err, ssl.SSLCertVerificationError):
                self._untrusted = err
            self._drop(attempt)
        else:
            self._attempts.remove(attempt)
            self._nodes.note_handshake(took=time.monotonic() - (attempt.deadline - _LIMIT))
            epoch = self._nodes.choose(attempt.address, attempt.record, self._epoch)
            self._winner = Connection(attempt.stream, attempt.address, attempt.record, epoch)
        self._nodes.note(attempt.record, attempt.stream.accepted)

    def _drop(self, attempt: _Attempt) -> None:
        self._attempts.remove(attempt)
        attempt.stream.close()
