"""TLS over a connection."""

from __future__ import annotations

import ssl
from collections.abc import Callable
from functools import partial
from typing import Any, TypeVar

import httpcore

from .._wire import NotANode

T = TypeVar("T")

_RECORD = 16 << 10  # bytes; the most that TLS puts into one


class AsyncTlsStream(httpcore.AsyncNetworkStream):
    """Waits for the network outside of OpenSSL, where ssl.SSLSocket waits inside: a fork
    meanwhile would leave OpenSSL's locks to the child as they are (_fork.no_fork)."""

    def __init__(self, inner: httpcore.AsyncNetworkStream, context: ssl.SSLContext) -> None:
        self._inner = inner
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing)

    async def handshake(self, timeout: float | None) -> None:
        """Fails as a connect does, which tells the caller that nothing of a request was sent."""
        try:
            await self._exchange(self._tls.do_handshake, timeout)
        except ssl.SSLCertVerificationError:
            raise NotANode from None
        except (ssl.SSLError, httpcore.NetworkError) as err:
            raise httpcore.ConnectError(str(err)) from err
        except httpcore.TimeoutException as err:
            raise httpcore.ConnectTimeout from err

    async def _exchange(self, step: Callable[[], T], timeout: float | None) -> T:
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

    async def read(self, max_bytes: int, timeout: float | None = None) -> bytes:
        try:
            return await self._exchange(partial(self._tls.read, max_bytes), timeout)
        except ssl.SSLEOFError:  # as SSLSocket has it; HTTP says where an answer ends
            return b""
        except ssl.SSLError as err:
            raise httpcore.ReadError(str(err)) from err

    async def write(self, buffer: bytes, timeout: float | None = None) -> None:
        try:
            while buffer:
                buffer = buffer[await self._exchange(partial(self._tls.write, buffer), timeout) :]
        except ssl.SSLError as err:
            raise httpcore.WriteError(str(err)) from err

    async def aclose(self) -> None:
        await self._inner.aclose()

    def get_extra_info(self, info: str) -> Any:
        return self._tls if info == "ssl_object" else self._inner.get_extra_info(info)
