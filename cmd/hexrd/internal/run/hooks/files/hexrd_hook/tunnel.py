"""Decides which connections belong in a tunnel, and opens tunnels. hooks.go describes the settings."""

from __future__ import annotations

import _socket  # unlike socket, neither gevent nor a test's network blocker replaces it
import os

from . import SETTINGS, warn

TYPE_CHECKING = False
if TYPE_CHECKING:
    from ssl import SSLContext

_front, _credentials, _ca, *_services = SETTINGS.split(" ")
_front_host, _, _port = _front.rpartition(":")
_hosts = {service.rpartition(":")[0] for service in _services}

FRONT = (_socket.gethostbyname(_front_host) if _front_host else "127.0.0.1", int(_port))
TIMEOUT = 30.0  # seconds; under `hexrd hide`, the front tries the host before it replies
MAX_REPLY = 4096
_REPORT_TIMEOUT = 2.0  # seconds

# The attributes that the hook sets on a context. The front can neither present a client's certificate nor speak anything but HTTP.
HAS_CERTIFICATE, LACKS_HTTP, _TRUSTS_FRONT = "_hexrd_has_certificate", "_hexrd_lacks_http", "_hexrd_trusts_front"


def _candidate(context: object, hostname: object) -> str:
    """Returns the normalized host name, or "" if the front serves no such connection on any port."""
    context = getattr(context, "_ctx", context)  # truststore's contexts delegate to another
    if isinstance(hostname, bytes):
        hostname = hostname.decode("latin-1")
    if not isinstance(hostname, str) or getattr(context, HAS_CERTIFICATE, False) or getattr(context, LACKS_HTTP, False):
        return ""
    host = hostname.lower()
    is_name = "." in host and host[-1].isalpha() and set(host) <= set("abcdefghijklmnopqrstuvwxyz0123456789.-_")
    return host if host in _hosts or ("*" in _hosts and is_name) else ""


def service_of(context: object, hostname: object, peer: object) -> str:
    """Returns the HOST:PORT to ask the front for, or "" if the connection to peer must stay as it is."""
    host = _candidate(context, hostname)
    if not host or not isinstance(peer, tuple) or peer[:2] == FRONT:
        return ""
    service = f"{host}:{peer[1]}"
    return service if service in _services or f"*:{peer[1]}" in _services else ""


def reaches_front(service: str) -> bool:
    """Whether the front sees the requests to a HOST:PORT."""
    port = service.rpartition(":")[2]
    return service in _services or f"*:{port}" in _services or service == f"{_front_host or FRONT[0]}:{_port}"


def trust_front(context: SSLContext, hostname: object) -> None:
    """Adds the run's CA to a context, if the front may answer for the host. Clients that use the proxy may need that too."""
    if _candidate(context, hostname) and not getattr(context, _TRUSTS_FRONT, False):
        lines = "\n".join(_ca[i : i + 64] for i in range(0, len(_ca), 64))
        try:
            context.load_verify_locations(cadata=f"-----BEGIN CERTIFICATE-----\n{lines}\n-----END CERTIFICATE-----\n")
            setattr(context, _TRUSTS_FRONT, True)
        except Exception as error:
            warn(f"the Python hook cannot make a client trust the proxy ({type(error).__name__})")


def request(service: str) -> bytes:
    return f"CONNECT {service} HTTP/1.1\r\nHost: {service}\r\nProxy-Authorization: Basic {_credentials}\r\n\r\n".encode()


def check(reply: bytes) -> None:
    if not reply.startswith(b"HTTP/1.1 200 "):
        raise ConnectionRefusedError


def report_failure(service: str) -> None:
    """Warns that a connection stays direct. That is harmless for a host that is only watched."""
    if service in _services:
        warn(f"the proxy of `hexrd run` is unavailable, so {service} gets placeholders instead of keys")


def connect(service: str) -> _socket.socket | None:
    """Returns a tunnel, or None if the front does not grant one. It blocks."""
    sock, reply = _socket.socket(), b""
    try:
        sock.settimeout(TIMEOUT)
        sock.setsockopt(_socket.IPPROTO_TCP, _socket.TCP_NODELAY, 1)
        sock.connect(FRONT)
        sock.sendall(request(service))
        while b"\r\n\r\n" not in reply:
            part = sock.recv(MAX_REPLY - len(reply))
            if not part:
                raise ConnectionResetError
            reply += part
        check(reply)
    except OSError:
        sock.close()
        report_failure(service)
        return None
    return sock


def report_stray(service: str, placeholder: str) -> None:
    """Tells the front that a HOST:PORT gets a placeholder. It waits for the reply, so the advice precedes the program's error."""
    head = f"GET / HTTP/1.1\r\nHost: {service}\r\nHexr-Stray: {placeholder}\r\nProxy-Authorization: Basic {_credentials}"
    sock = _socket.socket()
    try:
        sock.settimeout(_REPORT_TIMEOUT)
        sock.connect(FRONT)
        sock.sendall(f"{head}\r\n\r\n".encode())
        sock.recv(MAX_REPLY)
    finally:
        sock.close()


def peer_of(sock: _socket.socket) -> object:
    try:
        return sock.getpeername()
    except (OSError, AttributeError):
        return None


def divert(context: object, hostname: object, sock: _socket.socket) -> None:
    """Replaces a socket's connection with a tunnel, if it belongs in one. The socket keeps its descriptor and timeout."""
    service = service_of(context, hostname, peer_of(sock))
    tunnel = connect(service) if service else None
    if tunnel:
        os.set_blocking(tunnel.fileno(), os.get_blocking(sock.fileno()))
        os.dup2(tunnel.fileno(), sock.fileno(), inheritable=False)
        tunnel.close()
