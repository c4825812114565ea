"""Which certificate authorities hexr_llm trusts."""

from __future__ import annotations

import glob
import os
import ssl
import sys
from importlib import import_module
from typing import Any

from ._startup import ENVIRONMENT


def tls_context(httpx: Any) -> ssl.SSLContext:
    """Trusts only SSL_CERT_FILE and SSL_CERT_DIR if either is set. Otherwise it trusts OpenSSL's default authorities, and
    those of the provider's httpx or httpx2."""
    # The libraries' own contexts may heed an SSLKEYLOGFILE or SSL_CERT_FILE that was set after the import.
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    locations = ENVIRONMENT.get("SSL_CERT_FILE") or None, ENVIRONMENT.get("SSL_CERT_DIR") or None
    if not any(locations):
        locations = _openssl_defaults()
        if httpx.__name__ == "httpx":
            context.load_verify_locations(import_module("certifi").where())
        elif sys.platform == "darwin" or not any(locations):  # httpx2 then uses the keychain, or finds the system's bundle
            context = httpx.create_ssl_context(trust_env=False)
    if any(locations):
        context.load_verify_locations(*locations)
    return context


def _openssl_defaults() -> tuple[str | None, str | None]:
    """The file and the directory that OpenSSL was compiled with, each unless it is missing or empty."""
    paths = ssl.get_default_verify_paths()
    file, directory = paths.openssl_cafile, paths.openssl_capath  # the other fields follow the environment
    has_bundle = os.path.isfile(file) and os.path.getsize(file) > 0
    has_hashed_names = bool(glob.glob("*.0", root_dir=directory))
    return file if has_bundle else None, directory if has_hashed_names else None
