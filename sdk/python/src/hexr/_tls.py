"""TLS contexts of SVIDs. A private key never lies in a file."""

from __future__ import annotations

import os
import ssl
from collections.abc import Generator, Mapping
from contextlib import ExitStack, contextmanager
from typing import Any

from . import _fork, _threads


def client_context(chain: bytes, key: bytes, authorities: bytes) -> ssl.SSLContext:
    """A TLS 1.3 context that shows the chain and trusts the authorities alone; chain and
    key are PEM, authorities DER one behind the other. Names are not checked: the caller
    checks the server's SPIFFE ID."""
    with _fork.no_fork():
        return _client_context(chain, key, authorities)


def _client_context(chain: bytes, key: bytes, authorities: bytes) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.check_hostname = False
    context.verify_flags |= ssl.VerifyFlags.VERIFY_X509_PARTIAL_CHAIN
    context.load_verify_locations(cadata=authorities)
    context.set_alpn_protocols(["http/1.1"])
    context.sslobject_class = _Object
    with _in_memory(chain) as chain_name, _in_memory(key) as key_name:
        context.load_cert_chain(chain_name, key_name)
    return context


class _Object(ssl.SSLObject):
    """TLS over bytes in memory: it never waits, so a fork can wait for it."""

    def do_handshake(self) -> None:
        with _fork.no_fork():
            super().do_handshake()

    def read(self, len: int = 1024, buffer: Any = None) -> Any:
        with _fork.no_fork():
            return super().read(len, buffer)

    def write(self, data: Any) -> int:
        with _fork.no_fork():
            return super().write(data)


@contextmanager
def _in_memory(content: bytes) -> Generator[str]:
    """A name for the content, for as long as ssl, which takes nothing but names, needs it."""
    if hasattr(os, "memfd_create"):
        with open(os.memfd_create("hexr", os.MFD_CLOEXEC), "wb") as file:
            file.write(content)
            file.flush()
            yield f"/proc/self/fd/{file.fileno()}"
    else:
        with _in_pipe(content) as name:
            yield name


@contextmanager
def _in_pipe(content: bytes) -> Generator[str]:
    """The name can be read once."""
    reader, writer = os.pipe()
    with open(reader, "rb") as pipe:
        _feed(writer, content)
        try:
            yield f"/dev/fd/{reader}"
        finally:
            pipe.read()  # lets the writer finish if OpenSSL stopped early, and waits for it


def _feed(writer: int, content: bytes) -> None:
    """Writes to an empty pipe and closes it, without waiting for its reader. A thread writes what does not fit:
    on a Mac that is short of pipe memory, a pipe holds only 512 bytes."""

    def write_rest() -> None:
        with pipe:
            pipe.write(rest)

    with ExitStack() as unless_handed_over:
        pipe = unless_handed_over.enter_context(open(writer, "wb"))
        os.set_blocking(writer, False)
        if rest := content[os.write(writer, content) :]:
            os.set_blocking(writer, True)
            _threads.start_native(write_rest)
            unless_handed_over.pop_all()


def peer_ids(peer: Mapping[str, Any] | None) -> list[str]:
    """The URI SANs of a verified peer's certificate, as getpeercert() has it."""
    names: tuple[tuple[str, str], ...] = peer.get("subjectAltName", ()) if peer else ()
    return [value for kind, value in names if kind == "URI"]
