"""TLS to a node, over a socket that never blocks."""

from __future__ import annotations

import contextlib
import os
import socket
import ssl
import sys
import time
from collections.abc import Callable
from functools import partial

from .. import _fork, _threads
from .._config import Address
from .._spiffe import is_node
from .._svids import Svid
from .._tls import peer_ids

_CHUNK = 16 << 10  # bytes; the most that TLS puts into one record


class Stream:
    """A method that would wait raises BlockingIOError. Its caller waits for `raw`, as `is_writing` says, and calls it again.

    OpenSSL sees only memory buffers, so that a fork can wait for it (_fork.no_fork).
    """

    def __init__(self, record: Address, svid: Svid) -> None:
        """Begins to connect."""
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._unsent = b""
        self._cluster_domain = svid.cluster_domain
        self._pid = os.getpid()  # of the process that opened the descriptor
        self._fingerprint: object = None
        self.accepted = False  # TCP's handshake is done
        self.active_at = time.monotonic()  # when bytes last moved
        with _fork.no_fork():
            self._tls = svid.tls.wrap_bio(self._incoming, self._outgoing)
            self.raw = _threads.new_socket(socket.AF_INET6 if ":" in record[0] else socket.AF_INET)
            self.raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with contextlib.suppress(BlockingIOError):
                self.raw.connect(record)
            self._fingerprint = _fingerprint(self.raw)
            _fork.register(self)

    @property
    def is_writing(self) -> bool:
        return bool(self._unsent) or not self.accepted

    def handshake(self) -> None:
        """Also checks that the server is a node. Call it only once the socket is ready."""
        if code := self.raw.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
            raise OSError(code, os.strerror(code))
        self.accepted = True
        with _fork.no_fork():
            self._complete(self._tls.do_handshake)
            self._flush()
            ids = peer_ids(self._tls.getpeercert())
        if len(ids) != 1 or not is_node(ids[0], self._cluster_domain):
            raise ssl.SSLCertVerificationError("not a hexrd node of the trust domain")

    def write(self, data: bytes) -> None:
        """Only buffers the data. The next read sends it."""
        while data:
            data = data[self._tls.write(data) :]

    def read(self) -> bytes:
        try:
            # Each read takes a whole record, so OpenSSL has nothing to give until more bytes arrive.
            if not self._incoming.pending:
                self._exchange()
            return self._complete(partial(self._tls.read, _CHUNK))
        except ssl.SSLEOFError:  # as SSLSocket has it; HTTP says where an answer ends
            return b""

    def _complete[T](self, step: Callable[[], T]) -> T:
        while True:
            with contextlib.suppress(ssl.SSLWantReadError):
                return step()
            self._exchange()

    def _exchange(self) -> None:
        _fork.notice()  # a greenlet survives a fork, and continues here
        self._flush()
        if data := self.raw.recv(_CHUNK):
            self._incoming.write(data)
        else:
            self._incoming.write_eof()
        self.active_at = time.monotonic()

    def _flush(self) -> None:
        self._unsent += self._outgoing.read()
        try:
            while self._unsent:
                self._unsent = self._unsent[self.raw.send(self._unsent) :]
                self.active_at = time.monotonic()
        except ConnectionError:  # a node may refuse a request without reading all of it
            self._unsent = b""

    def interrupt(self) -> None:
        """Wakes the thread or task that waits for it. That one sees the end of the stream, and closes it."""
        with contextlib.suppress(OSError):
            self.raw.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        self._disown_if_reused()
        self.raw.close()

    def __del__(self, is_exiting: Callable[[], bool] = sys.is_finalizing) -> None:
        """No client owns an idle connection, so it must not cause a ResourceWarning."""
        if not hasattr(self, "raw"):
            return
        if is_exiting():  # this module's globals may be gone, and the exit closes the descriptor anyway
            self.raw.detach()
        else:
            self.close()

    def forked(self) -> None:
        """Gives up the child's descriptor. The parent's connection stays open."""
        self._disown_if_reused()
        if _threads.hub() is None:
            self.raw.close()
        elif self.raw.fileno() != -1:  # a greenlet may still wait for it, and gevent aborts on a closed one
            with _threads.new_socket(socket.AF_UNIX) as unconnected:
                os.dup2(unconnected.fileno(), self.raw.fileno(), inheritable=False)
            self._pid, self._fingerprint = os.getpid(), _fingerprint(self.raw)

    def _disown_if_reused(self) -> None:
        """A child may have closed what it inherited, and opened something else under the same number."""
        if self._pid == os.getpid():
            return
        found = _fingerprint(self.raw)
        if found is None or found != self._fingerprint:
            self.raw.detach()


def _fingerprint(raw: socket.socket) -> tuple[int, object] | None:
    """Tells the socket behind a descriptor from others; None if there is none. macOS gives TCP sockets no inode number."""
    try:
        return os.fstat(raw.fileno()).st_ino, raw.getsockname()
    except OSError:
        return None
