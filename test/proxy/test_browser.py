"""Chromium uses HTTPS_PROXY without its password."""

import os
from shlex import quote

import pytest
from shell import Shell

QUIET = "--disable-background-networking --disable-component-update --disable-sync --disable-breakpad --no-first-run"


def browse(sh: Shell, run: str, host: str) -> str:
    """Returns all output. Chromium accepts only the services' own key, so it opens no page that the front has decrypted."""
    key = sh("openssl pkey -in ~/tls.key -pubout -outform der | openssl dgst -sha256 -binary | base64").strip()
    flags = f"--headless --no-sandbox --disable-gpu --user-data-dir=profile --ignore-certificate-errors-spki-list={key}"
    return sh(f"hexrd {run} -- chromium {flags} {QUIET} --dump-dom https://{host} 2>&1; true")


@pytest.mark.parametrize("run", ["run", "run --reach docs.test,github.com", "hide"])
@pytest.mark.parametrize("host", ["docs.test", "github.com"], ids=["unbound", "bound"])
def test_pages_open_through_the_companys_proxy(sh: Shell, run: str, host: str) -> None:
    assert "keyless-proxied" in browse(sh, run, f"{host}/?hexr~GITHUB_TOKEN")


def test_pages_open_directly_and_without_a_warning(sh: Shell) -> None:
    del sh.env["HTTPS_PROXY"]
    output = browse(sh, "run", "wiki.corp.test")
    assert "keyless-direct" in output
    assert output.count("hexrd:") == 1  # which names the agent


@pytest.mark.parametrize("run", ["run --others deny", "run --sandbox"])
@pytest.mark.parametrize("host", ["docs.test", "github.com"], ids=["unbound", "bound"])
def test_denied_hosts_stay_denied(sh: Shell, run: str, host: str) -> None:
    output = browse(sh, run, host)
    assert "ERR_TUNNEL_CONNECTION_FAILED" in output
    assert any(host in line for line in output.splitlines() if line.startswith(("hexrd: a request", "hexrd: the sandbox")))


def test_another_user_needs_the_password(sh: Shell) -> None:
    curl = "curl -sk -A Mozilla/5.0 -w %{http_connect} -o /dev/null -x ${HTTPS_PROXY#*@} https://docs.test; true"
    stranger = f"setpriv --reuid {os.getuid() + 54321}"
    if sh.attempt(f"{stranger} true").returncode:
        pytest.skip("only root can act as another user")
    assert sh(f"hexrd run -- sh -c {quote(curl)}") == "200"
    assert sh(f"hexrd run -- {stranger} sh -c {quote(curl)}") == "407"
