"""How a request with a provider's key travels: through which proxy, and which certificate authorities it trusts."""

from __future__ import annotations

import functools
import ipaddress
import os
import re
import socket
import ssl
from collections.abc import Callable
from typing import Any
from urllib.parse import urlsplit

from ._startup import ENVIRONMENT, LOCAL_URLS
from .errors import InvalidRequestError

_IDLE_CONNECTIONS = 100  # in a pool, as in the providers' libraries
_IDLE_SECONDS = 30.0  # load balancers commonly close an idle connection after 60

# Probes keep a NAT from dropping the connection while a model thinks. macOS calls the first option TCP_KEEPALIVE.
_PROBES = {"TCP_KEEPIDLE": 60, "TCP_KEEPALIVE": 60, "TCP_KEEPINTVL": 60, "TCP_KEEPCNT": 5}


def _authorities() -> tuple[str | None, str | None]:
    """A file and a directory of certificates: those of SSL_CERT_FILE and SSL_CERT_DIR, else the system's."""
    file, directory = ENVIRONMENT.get("SSL_CERT_FILE"), ENVIRONMENT.get("SSL_CERT_DIR")
    if file or directory:
        return file or None, directory or None
    system = ssl.get_default_verify_paths()
    file, directory = system.openssl_cafile, system.openssl_capath  # the others are those of the environment by now
    return file if os.path.isfile(file) else None, directory if os.path.isdir(directory) else None


# By scheme, "all" and "no". Lower case comes last, and wins.
_PROXIES = {name.lower()[:-6]: value for name, value in sorted(ENVIRONMENT.items()) if name.lower().endswith("_proxy")}
_AUTHORITIES = _authorities()


def pool_options(httpx: Any) -> dict[str, Any]:
    """The arguments for a transport of httpx, except its proxy. This parses the certificate authorities, which is slow."""
    probes = [(socket.IPPROTO_TCP, getattr(socket, name), value) for name, value in _PROBES.items() if hasattr(socket, name)]
    return {
        "verify": _trust() if any(_AUTHORITIES) else httpx.create_ssl_context(trust_env=False),
        "trust_env": False,
        "limits": httpx.Limits(max_keepalive_connections=_IDLE_CONNECTIONS, keepalive_expiry=_IDLE_SECONDS),
        "socket_options": [(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1), *probes],
    }


def configured(make: Callable[..., Any], **arguments: Any) -> Any:
    """Calls a function that uses the environment's proxy or CA file."""
    try:
        return make(**arguments)
    except (ImportError, OSError, ValueError) as err:
        kind = type(err).__name__  # its text may quote a proxy's password
    raise InvalidRequestError(f"the environment's proxy or CA file can't be used ({kind}); a SOCKS proxy needs httpx[socks]")


def on_this_machine(host: str) -> bool:
    try:
        return host == "localhost" or ipaddress.ip_address(host).is_loopback
    except ValueError:
        return False


def through_broker(url: str) -> str | None:
    """Where to send a placeholder that is meant for the service at url; None if it can't reach the broker."""
    if on_this_machine(urlsplit(url).hostname or ""):  # the broker itself, a mock or a local model
        return url
    wanted = url.removeprefix("https://").rstrip("/") + "/"
    for base in LOCAL_URLS:
        if (service := _behind(base)) and wanted.startswith(service + "/"):
            return base.rstrip("/") + wanted.removeprefix(service)
    return url if on_this_machine(urlsplit(proxy_for(url) or "").hostname or "") else None  # `hexrd run --proxy`


def service_host(url: str) -> str:
    """The host that the broker forwards to, if url is one of its base URLs."""
    return _behind(url).partition("/")[0]


def _behind(base: str) -> str:
    """The host and path in a base URL of the broker. They follow its password, and sometimes a default placeholder."""
    found = re.fullmatch(r"http://127\.0\.0\.1:\d+/[^/]+(?:/hexr~[^/]+)?/([^/]+\..*?)/*", base)
    return found[1] if found else ""


@functools.lru_cache(maxsize=64)
def proxy_for(url: str) -> str | None:
    from urllib.request import proxy_bypass_environment  # type: ignore[attr-defined]  # slow to import

    parts = urlsplit(url)
    if on_this_machine(parts.hostname or "") or proxy_bypass_environment(parts.netloc, _PROXIES):
        return None
    proxy = _PROXIES.get(parts.scheme) or _PROXIES.get("all") or None
    return proxy if proxy is None or "://" in proxy else f"http://{proxy}"


def _trust() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # create_default_context would heed SSLKEYLOGFILE
    context.load_verify_locations(*_AUTHORITIES)
    return context
