# Generated from _async/tlsstream.py by scripts/unasync.py.
"""TLS over a connection."""

from __future__ import annotations

import ssl
from collections.abc import Callable
from functools import partial
from typing import Protocol, TypeVar

T = TypeVar("T")

_RECORD = 16 << 10  # bytes; the most that TLS puts into one


class _Network(Protocol):
    def read(self, max_bytes: int, timeout: float | None) -> bytes: ...
    def write(self, buffer: bytes, timeout: float | None) -> None: ...


class TlsStream:
    """Waits for the network outside of OpenSSL, where ssl.SSLSocket waits inside: a fork
    meanwhile would leave OpenSSL's locks to the child as they are (_fork.no_fork)."""

    def __init__(self, inner: _Network, context: ssl.SSLContext) -> None:
        self._inner = inner
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing)

    def handshake(self, timeout: float) -> ssl.SSLObject:
        self._exchange(self._tls.do_handshake, timeout)
        return self._tls

    def _exchange(self, step: Callable[[], T], timeout: float | None = None) -> T:
        """Takes a step once the network has brought what that needs; timeout is for each wait."""
        while True:
            try:
                result = step()
            except ssl.SSLWantReadError:
                self._send(timeout)
                data = self._inner.read(_RECORD, timeout)
                if data:
                    self._incoming.write(data)
                else:
                    self._incoming.write_eof()
            else:
                self._send(timeout)
                return result

    def _send(self, timeout: float | None) -> None:
        if self._outgoing.pending:
            self._inner.write(self._outgoing.read(), timeout)

    def read(self) -> bytes:
        try:
            return self._exchange(partial(self._tls.read, _RECORD))
        except ssl.SSLEOFError:  # as SSLSocket has it; HTTP says where an answer ends
            return b""

    def write(self, buffer: bytes) -> None:
        while buffer:
            buffer = buffer[self._exchange(partial(self._tls.write, buffer)) :]
