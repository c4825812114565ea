"""TLS over a connection."""

from __future__ import annotations

import ssl
from collections.abc import Callable
from functools import partial
from typing import Protocol, TypeVar

T = TypeVar("T")

_RECORD = 16 << 10  # bytes; the most that TLS puts into one


class _Network(Protocol):
    async def read(self, max_bytes: int, timeout: float | None) -> bytes: ...
    async def write(self, buffer: bytes, timeout: float | None) -> None: ...


class AsyncTlsStream:
    """Waits for the network outside of OpenSSL, where ssl.SSLSocket waits inside: a fork
    meanwhile would leave OpenSSL's locks to the child as they are (_fork.no_fork)."""

    def __init__(self, inner: _Network, context: ssl.SSLContext) -> None:
        self._inner = inner
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing)

    async def handshake(self, timeout: float) -> ssl.SSLObject:
        await self._exchange(self._tls.do_handshake, timeout)
        return self._tls

    async def _exchange(self, step: Callable[[], T], timeout: float | None = None) -> T:
        """Takes a step once the network has brought what that needs; timeout is for each wait."""
        while True:
            try:
                result = step()
            except ssl.SSLWantReadError:
                await self._send(timeout)
                data = await self._inner.read(_RECORD, timeout)
                if data:
                    self._incoming.write(data)
                else:
                    self._incoming.write_eof()
            else:
                await self._send(timeout)
                return result

    async def _send(self, timeout: float | None) -> None:
        if self._outgoing.pending:
            await self._inner.write(self._outgoing.read(), timeout)

    async def read(self) -> bytes:
        try:
            return await self._exchange(partial(self._tls.read, _RECORD))
        except ssl.SSLEOFError:  # as SSLSocket has it; HTTP says where an answer ends
            return b""

    async def write(self, buffer: bytes) -> None:
        while buffer:
            buffer = buffer[await self._exchange(partial(self._tls.write, buffer)) :]
