"""Keeps the CAs that Python would trust by default, which the run's CA variables would otherwise replace."""

from __future__ import annotations

import contextlib
import functools
import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from ssl import SSLContext
    from typing import Any

_DEFAULTS = ".hexrd-defaults.pem"  # ends the file of a variable that the user has not set
_BEGIN, _END = "-----BEGIN CERTIFICATE-----", "-----END CERTIFICATE-----"


def load_verify_locations(real: Callable[..., None]) -> Callable[..., None]:
    """Clients load certifi's file where they find no variable."""

    def patched(self: SSLContext, cafile: Any = None, capath: Any = None, cadata: Any = None) -> None:
        real(self, cafile, capath, cadata)
        certifi = sys.modules.get("certifi") or sys.modules.get("pip._vendor.certifi")
        if certifi and str(cafile).endswith(_DEFAULTS):
            with contextlib.suppress(Exception):  # the program keeps the system's CAs
                _add(self, str(cafile), certifi.where())

    return patched


def set_default_verify_paths(real: Callable[..., None]) -> Callable[..., None]:
    """The OpenSSL of conda or Homebrew has a file of its own."""

    def patched(self: SSLContext) -> None:
        real(self)
        bundle = os.environ.get("SSL_CERT_FILE", "")
        if bundle.endswith(_DEFAULTS):
            with contextlib.suppress(Exception):
                _add(self, bundle, sys.modules["ssl"].get_default_verify_paths().openssl_cafile)

    return patched


def _add(context: SSLContext, bundle: str, default: str) -> None:
    for certificate in _missing(bundle, default):
        context.load_verify_locations(cadata=certificate)


@functools.lru_cache(maxsize=8)
def _missing(bundle: str, default: str) -> list[str]:
    """Returns the certificates that only the default has. OpenSSL is too slow to load both files for each connection."""
    return [_BEGIN + body + _END for body in _bodies(default) - _bodies(bundle)]


def _bodies(path: str) -> set[str]:
    with open(path, encoding="latin-1") as file:
        return {part.partition(_END)[0] for part in file.read().split(_BEGIN)[1:]}
