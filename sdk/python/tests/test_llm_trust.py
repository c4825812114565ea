"""Which certificate authorities hexr_llm trusts, with httpx (openai 2) and with httpx2."""

from __future__ import annotations

import ssl
from collections.abc import Callable, Iterator
from importlib import import_module
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from hexr._llm_http import transport_options
from hexr._startup import ENVIRONMENT

from .fakes import certified, provider


@pytest.fixture(params=["httpx", "httpx2"])
def httpx(request: pytest.FixtureRequest) -> Any:
    return import_module(request.param)


@pytest.fixture
def trusts(httpx: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[], bool]]:
    """Whether a server with server/cert.pem is trusted. OpenSSL's defaults are openssl.pem, which is missing, and a directory
    without certificates. The library's bundle is library.pem, which has another authority."""
    tls, _ = certified(tmp_path / "server", ["localhost"])
    _, unrelated = certified(tmp_path / "unrelated", ["localhost"], subject="unrelated")
    (bundle := tmp_path / "library.pem").write_bytes(unrelated.read_bytes())
    paths = ssl.DefaultVerifyPaths(None, None, "", str(tmp_path / "openssl.pem"), "", str(tmp_path))
    monkeypatch.setattr(ssl, "get_default_verify_paths", lambda: paths)
    monkeypatch.setattr("certifi.where", lambda: str(bundle))
    monkeypatch.setattr("httpx2.create_ssl_context", lambda **_: ssl.create_default_context(cafile=bundle))
    monkeypatch.chdir(tmp_path)
    for name in ("SSL_CERT_FILE", "SSL_CERT_DIR"):
        monkeypatch.delitem(ENVIRONMENT, name, raising=False)

    def connects() -> bool:
        with httpx.Client(transport=httpx.HTTPTransport(**transport_options(httpx)), timeout=120) as client:
            try:
                return client.post(f"{server.url}/messages", json={}).is_success
            except httpx.ConnectError:
                return False

    with provider(tls, direct=True) as server:
        yield connects


@pytest.mark.parametrize("bundle", ["openssl.pem", "library.pem"])
def test_both_bundles_count_unless_a_variable_is_set(
    trusts: Callable[[], bool], monkeypatch: pytest.MonkeyPatch, bundle: str
) -> None:
    assert not trusts()
    Path("server/cert.pem").replace(bundle)
    assert trusts()
    for name, value in (("SSL_CERT_FILE", "unrelated/cert.pem"), ("SSL_CERT_DIR", "unrelated")):
        with monkeypatch.context() as patch:
            patch.setitem(ENVIRONMENT, name, value)
            assert not trusts()


def test_a_mac_asks_the_library_although_openssl_has_a_bundle(
    trusts: Callable[[], bool], monkeypatch: pytest.MonkeyPatch
) -> None:
    Path("unrelated/cert.pem").replace("openssl.pem")
    Path("server/cert.pem").replace("library.pem")
    monkeypatch.setattr("hexr._llm_trust.sys", SimpleNamespace(platform="darwin"))
    assert trusts()


def test_later_variables_do_not_count(trusts: Callable[[], bool], monkeypatch: pytest.MonkeyPatch) -> None:
    Path("unrelated/cert.pem").replace("openssl.pem")
    monkeypatch.setattr("hexr._llm_trust.sys", SimpleNamespace(platform="linux"))
    monkeypatch.setenv("SSL_CERT_FILE", "server/cert.pem")
    monkeypatch.setenv("SSLKEYLOGFILE", "keylog")
    assert not trusts()
    assert not Path("keylog").exists()
