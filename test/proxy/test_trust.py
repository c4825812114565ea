"""The services have a private CA, which each test names in one place."""

from shlex import quote

import pytest
from shell import Shell
from test_proxy import OPENAI, call

KEYLESS = "curl -sS https://api.openai.com"


@pytest.fixture
def ca(sh: Shell) -> str:
    return sh.env.pop("SSL_CERT_FILE")


@pytest.mark.parametrize("variable", ["REQUESTS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS"])
def test_the_dev_broker_trusts_each_shells_cas(sh: Shell, ca: str, variable: str) -> None:
    run = f"{variable}=ca.pem hexrd run --"
    assert "failed verification" in sh(f"touch ca.pem && {run} {OPENAI}")
    sh(f"cp {ca} ca.pem")
    assert sh(f"{run} {OPENAI}") == "real-proxied\n"
    assert sh(f"{run} hexrd run --only OPENAI_API_KEY -- {OPENAI}") == "real-proxied\n"
    assert sh(f"HTTPS_PROXY= {run} curl -sS https://api.groq.com") == "keyless-direct\n"
    assert "failed verification" in sh(f"hexrd run -- {OPENAI}")


def test_the_dev_broker_trusts_no_stored_ca(sh: Shell, ca: str) -> None:
    for name in "SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "HEXR_SHELL_CAS":
        sh(f"printf %s {ca} | hexrd put {name}")
    plain = "hexrd run --proxy=false --"
    for outer in "", "hexrd run --", plain, f"{plain} hexrd run --proxy=false --env OPENAI_API_KEY=OPENAI_API_KEY --":
        for flags in "", "--only OPENAI_API_KEY":
            assert "failed verification" in sh(f"{outer} hexrd run {flags} -- {OPENAI}")


@pytest.mark.parametrize("client", ["httpx", "requests"])
def test_a_root_that_only_certifi_has(sh: Shell, ca: str, client: str) -> None:
    sh(f"cp -r $(dirname $(python -m certifi)) . && cat {ca} >>certifi/cacert.pem")
    get = "python -c " + quote(f"import {client}; print({client}.get('https://docs.test').text)")
    assert sh(f"hexrd run -- {get}") == sh(f"hexrd run -- hexrd run -- {get}") == sh(get)
    sh.env["SSL_CERT_FILE"] = sh.env["REQUESTS_CA_BUNDLE"] = "/etc/ssl/certs/ca-certificates.crt"
    assert "CERTIFICATE_VERIFY_FAILED" in sh(f"hexrd run -- {get}", code=1)


@pytest.mark.parametrize(
    ("variable", "client"),
    [("REQUESTS_CA_BUNDLE=cas", "requests"), ("CURL_CA_BUNDLE=cas/tls.pem", "requests"), ("SSL_CERT_DIR=cas", "httpx")],
)
def test_roots_in_directories_and_other_variables(sh: Shell, ca: str, variable: str, client: str) -> None:
    sh(f"mkdir cas && cp {ca} cas && openssl rehash cas")
    get = "python -c " + quote(f"import {client}; print({client}.get('https://docs.test').text)")
    assert sh(f"{variable} hexrd run -- {get}") == sh(f"{variable} {get}")


def test_a_root_in_gits_configuration(sh: Shell, ca: str) -> None:
    sh(f"git config --global http.sslCAInfo {ca}")
    try:
        assert "keyless-proxied" in sh("hexrd run -- git ls-remote https://docs.test/shop")
    finally:
        sh("rm ~/.gitconfig")


def test_an_unverifiable_service_is_reported_once(sh: Shell, ca: str) -> None:
    for command in OPENAI, KEYLESS:
        _agent, line = sh.attempt(f"hexrd run -- sh -c {quote(f'{command}; {command}')}").stderr.splitlines()
        assert "a request to api.openai.com failed" in line
        assert "HEXRD_UPSTREAM_CA" in line


def test_a_client_that_rejects_the_ca_is_reported(sh: Shell) -> None:
    def run(cas: str) -> str:
        return "hexrd run -- " + call(f"--cacert {cas} https://api.openai.com/v1/models", "OPENAI_API_KEY")

    assert "api.openai.com failed (TLS): the client rejected" in sh(run("~/tls.pem"), code=60)
    assert sh(run("$SSL_CERT_FILE")) == "real-proxied\n"


def test_a_client_that_rejects_the_ca_without_an_alert_is_reported(sh: Shell) -> None:
    git = "env GIT_SSL_CAINFO=$HOME/tls.pem git ls-remote https://github.com/acme/shop"
    assert "github.com failed (TLS)" in sh(f"hexrd run -- {git}", code=128)
    assert "failed" not in sh("hexrd run -- git ls-remote https://github.com/acme/shop 2>&1")
