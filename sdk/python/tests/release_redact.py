"""The recipes of hexr.redact, and injected values, with the real loguru, Sentry and Rich. Run by `make test-python-hosts`."""

from __future__ import annotations

import gzip
import os
import subprocess
import sys
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest

from hexr import VaultClient

from .test_redact import GONE, KEY, recipe

SEARCH = """
def search(key):
    headers = {"X-Search": key}
    return len(headers) + int(key)
"""

LOGURU = 'logger.catch(search)(vault.get("SEARCH_KEY"))'

SENTRY = """
import sentry_sdk.logger
found = vault.get("SEARCH_KEY")
sentry_sdk.add_breadcrumb(message=f"crumb {found}")
sentry_sdk.logger.warning("log {found}", found=found)
with sentry_sdk.start_span(name=f"span {found}", attributes={"query": found}):
    pass
try:
    search(found)
except ValueError:
    sentry_sdk.capture_exception()
sentry_sdk.flush(timeout=120)
"""


def shows_key(text: str) -> bool:
    return any(KEY[i : i + 8] in text for i in range(len(KEY) - 7))


def run(home: Path, program: str) -> str:
    (home / "program.py").write_text(program)  # loguru reads the source to find the locals
    env = {name: value for name, value in os.environ.items() if name.startswith(("HEXR", "SPIFFE", "PYTHON", "SENTRY_DSN"))}
    done = subprocess.run(
        [sys.executable, "program.py"], cwd=home, env={**env, "HOME": str(home)}, capture_output=True, text=True, timeout=240
    )
    assert done.returncode == 0, done.stderr
    return done.stderr


@pytest.fixture
def envelopes(monkeypatch: pytest.MonkeyPatch) -> Iterator[list[str]]:
    """What Sentry's client sends to its server."""
    received: list[str] = []

    class Ingest(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            received.append(gzip.decompress(self.rfile.read(int(self.headers["Content-Length"]))).decode())
            self.send_response(200)
            self.end_headers()

    with HTTPServer(("127.0.0.1", 0), Ingest) as server:
        monkeypatch.setenv("SENTRY_DSN", f"http://public@127.0.0.1:{server.server_port}/1")
        serving = threading.Thread(target=server.serve_forever, args=(0.05,))
        serving.start()
        yield received
        server.shutdown()
        serving.join()


@pytest.mark.parametrize("options", ["", ", serialize=True", ", colorize=True"])
def test_loguru(vault: VaultClient, tmp_path: Path, options: str) -> None:
    vault.put("SEARCH_KEY", KEY)
    logged = run(tmp_path, recipe("loguru").replace("redact(line))", f"redact(line)){options}") + SEARCH + LOGURU)
    assert f"searching with {GONE}" in logged
    assert f"'X-Search': '{GONE}..." in logged  # loguru cut this local off
    assert not shows_key(logged)


def test_sentry(vault: VaultClient, tmp_path: Path, envelopes: list[str]) -> None:
    vault.put("SEARCH_KEY", KEY)
    run(tmp_path, recipe("sentry").replace("init(", "init(traces_sample_rate=1.0, ") + SEARCH + SENTRY)
    sent = "".join(envelopes)
    for before in ("searching with ", "crumb ", "log ", "span ", '"X-Search":"\''):
        assert before + GONE in sent
    assert not [line[:600] for line in sent.splitlines() if shows_key(line)]


INJECTED = """
import sys, rich.console, sentry_sdk, sentry_sdk.transport
from loguru import logger
from hexr.vault import inject_secrets

class Printing(sentry_sdk.transport.Transport):
    def capture_envelope(self, envelope):
        print(envelope.serialize().decode(), file=sys.stderr)

@inject_secrets(text="LONG_KEY", raw="LONG_KEY")
def search(text: str, raw: bytes):
    headers = {"X-Search": text}
    return len(text) / len(raw) / len(headers) / 0

try:
    search()
except ZeroDivisionError:
"""

REPORTERS = {
    "sentry": 'sentry_sdk.init("http://public@127.0.0.1/1", transport=Printing); sentry_sdk.capture_exception()',
    "rich": "rich.console.Console(stderr=True, width=300).print_exception(show_locals=True)",
    "loguru": 'logger.exception("failed")',
}


@pytest.mark.parametrize("reporter", REPORTERS)
def test_a_default_report_shows_no_injected_value(vault: VaultClient, tmp_path: Path, reporter: str) -> None:
    vault.put("LONG_KEY", KEY * 8)  # Rich shortens a value of over 80 characters
    report = run(tmp_path, f"{INJECTED}    {REPORTERS[reporter]}")
    assert "X-Search" in report and GONE in report
    assert not shows_key(report)
