"""How a request with a provider's key travels: over which connection, and through which proxy."""

from __future__ import annotations

import functools
import ipaddress
import re
import socket
from collections.abc import Callable
from typing import Any
from urllib.parse import urlsplit

from . import _descriptors
from ._llm_trust import tls_context
from ._startup import BROKER_URL, ENVIRONMENT, LOCAL_URLS
from .errors import InvalidRequestError

# Probes keep a NAT from dropping the connection while a model thinks. macOS calls the first option TCP_KEEPALIVE.
_PROBES = {"TCP_KEEPIDLE": 60, "TCP_KEEPALIVE": 60, "TCP_KEEPINTVL": 60, "TCP_KEEPCNT": 5}

# By scheme, "all" and "no". Lower case comes last, and wins.
_PROXIES = {name.lower()[:-6]: value for name, value in sorted(ENVIRONMENT.items()) if name.lower().endswith("_proxy")}


def transport_options(httpx: Any) -> dict[str, Any]:
    """The arguments for a transport of httpx, except its proxy. This parses the certificate authorities, which is slow."""
    probes = [(socket.IPPROTO_TCP, getattr(socket, name), value) for name, value in _PROBES.items() if hasattr(socket, name)]
    return {
        "verify": tls_context(httpx),
        "trust_env": False,
        "limits": httpx.Limits(max_keepalive_connections=0),  # a connection closes with its response
        "socket_options": [(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1), *probes],
    }


def configured(make: Callable[..., Any], **arguments: Any) -> Any:
    """Calls a function that uses the environment's proxy or CA file."""
    try:
        return make(**arguments)
    except (ImportError, OSError, ValueError) as err:
        if _descriptors.exhausted(err):
            raise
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


def past_broker(url: str) -> str:
    """The service's own URL if url is one of the broker's base URLs. Any other URL is returned as it is."""
    return f"https://{service}" if (service := _behind(url)) else url


def service_host(url: str) -> str:
    """The host that the broker forwards to, if url is one of its base URLs."""
    return _behind(url).partition("/")[0]


def _behind(base: str) -> str:
    """The host and path in a base URL of the broker. They follow its password, and sometimes a default placeholder."""
    found = re.fullmatch(BROKER_URL + r"(?:hexr~[^/]+/)?([^/]+\..*?)/*", base)
    return found[2] if found else ""


@functools.lru_cache(maxsize=64)
def proxy_for(url: str) -> str | None:
    from urllib.request import proxy_bypass_environment  # type: ignore[attr-defined]  # slow to import

    parts = urlsplit(url)
    if on_this_machine(parts.hostname or "") or proxy_bypass_environment(parts.netloc, _PROXIES):
        return None
    proxy = _PROXIES.get(parts.scheme) or _PROXIES.get("all") or None
    return proxy if proxy is None or "://" in proxy else f"http://{proxy}"
