"""HTTP/1.1 over a node's TLS stream."""

from __future__ import annotations

import time
from typing import Any

import h11

from .. import __version__, _telemetry
from .._api import Request
from .._config import Address
from .stream import Stream

MAX_ANSWER = 32 << 20
_KEEP_ALIVE = 60.0  # seconds
_AGENT = f"hexr-python/{__version__}".encode()


class Connection:
    """Carries one request at a time. Its reads raise BlockingIOError as its stream's do, and its user closes it after any
    other exception."""

    def __init__(self, stream: Stream, address: Address, record: Address, epoch: int) -> None:
        self.stream = stream
        self.record = record  # the IP address that the node's name led to
        self.epoch = epoch  # see Nodes
        self.has_served = False
        self._address = address
        self._http = h11.Connection(h11.CLIENT)
        self._body = bytearray()

    def is_reusable(self) -> bool:
        """Whether it is between two requests, and has not been idle for too long."""
        return self._http.our_state is h11.IDLE and time.monotonic() < self.stream.active_at + _KEEP_ALIVE

    def is_open(self) -> bool:
        """For an idle connection, on which a node sends nothing but the end."""
        try:
            self.stream.read()
        except OSError as err:
            return isinstance(err, BlockingIOError)
        return False

    def send(self, request: Request[Any]) -> None:
        head = h11.Request(method=request.method, target=request.target.encode(), headers=_headers(request, *self._address))
        encode = self._http.send
        self.stream.write(encode(head) + encode(h11.Data(request.body)) + encode(h11.EndOfMessage()))

    def read_status(self) -> int:
        while True:
            if isinstance(event := self._next_event(), h11.Response):
                return event.status_code

    def read(self) -> bytes:
        """Returns the next part of the response's body, or b"" at its end."""
        event = self._next_event()
        return bytes(event.data) if isinstance(event, h11.Data) else b""

    def read_all(self) -> bytes:
        """Returns the whole body, which frees the connection for another request."""
        while chunk := self.read():
            self._body += chunk
            if len(self._body) > MAX_ANSWER:
                raise h11.RemoteProtocolError("the response is too large")
        body, self._body = bytes(self._body), bytearray()
        self.has_served = True
        if self._http.their_state is h11.DONE:
            self._http.start_next_cycle()
        return body

    def _next_event(self) -> object:
        while (event := self._http.next_event()) is h11.NEED_DATA:
            self._http.receive_data(self.stream.read())
        return event

    def close(self) -> None:
        self.stream.close()


def _headers(request: Request[Any], host: str, port: int) -> list[tuple[bytes, bytes]]:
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
