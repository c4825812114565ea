"""DNS lookups that a selector can wait for."""

from __future__ import annotations

import contextlib
import ipaddress
import socket

from .. import _threads
from .._config import Address


def is_name(address: Address) -> bool:
    try:
        ipaddress.ip_address(address[0])
    except ValueError:
        return True
    return False


class Lookup:
    """Resolves a name in a thread, which ends with the resolver's own timeout at the latest."""

    def __init__(self, address: Address) -> None:
        self.records: list[Address] = []  # stays empty if the lookup fails
        self.error: OSError | None = None
        self.done, self._signal = socket.socketpair()  # done becomes readable; the caller closes it
        _threads.start("hexr-lookup", lambda: self._resolve(*address))

    def _resolve(self, host: str, port: int) -> None:
        with self._signal, contextlib.suppress(OSError):
            try:
                self.records = [(str(info[4][0]), port) for info in socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)]
            except OSError as err:
                self.error = err.with_traceback(None)
            finally:
                self._signal.shutdown(socket.SHUT_WR)  # closing is not enough if a forked child has a copy
