"""Placeholders that start with a lead, from `hexrd put` and an import to the program and the service."""

from __future__ import annotations

import hmac
import re
from collections.abc import Iterator

import pytest

from .laptop import Laptop, open_laptop

PRIVATE = "Q7private0123456789X"
RANDOM = "[0-9a-f]{32}"
HOOKS = "https://api.github.com/hooks"

ROLE = """
import urllib.request
from hexr import hexr_agent, hexr_llm, vault

@hexr_agent("crew", "dev", "writer")
def work():
    hexr_llm(provider="openai", model="gpt-4o", prompt="Why?")
    urllib.request.urlopen(vault.provider("HOOK")(), b"{}")
    print(vault.provider("keys/openai")(), vault.provider("HOOK")())

work()
"""


@pytest.fixture(scope="module")
def laptop(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Laptop]:
    with open_laptop(tmp_path_factory.mktemp("home")) as opened:
        yield opened


@pytest.mark.long
def test_the_sdk_finds_placeholders_after_a_lead(laptop: Laptop) -> None:
    laptop.put("crew/writer", "keys/openai", f"sk-proj-{PRIVATE}", "--broker openai --lead")
    laptop.put("crew/writer", "HOOK", f"{HOOKS}/1/{PRIVATE}", f"--broker custom --to {HOOKS}/1 --path {{}}")
    (laptop.home / "role.py").write_text(ROLE)
    for roles, tag in {"dev/crew/writer": "", "dev/crew/main,dev/crew/writer": r"~~\w+"}.items():
        printed = laptop.sh(f"hexrd run --proxy --as {roles} python role.py").stdout
        assert re.fullmatch(f"sk-proj-{RANDOM}hexr~keys~openai{tag} {HOOKS}/1/{RANDOM}hexr~HOOK{tag}\n", printed)
        assert (laptop.received[-2][0], laptop.paths[-1]) == (f"sk-proj-{PRIVATE}", f"/hooks/1/{PRIVATE}")
    assert laptop.users()[-4:] == ["crew/writer"] * 4
    assert PRIVATE not in laptop.sh("hexrd dev exec /hexr/auditor/ben -- hexrd audit query --output json").stdout


REDIRECT = """
import http.server, subprocess, sys, threading

class Page(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(2)
        self.send_response(307)
        self.send_header("Location", sys.argv[1])
        self.end_headers()

page = http.server.HTTPServer(("127.0.0.1", 0), Page)
threading.Thread(target=page.handle_request).start()
subprocess.run(["curl", "-sSL", "-d{}", f"http://127.0.0.1:{page.server_port}"], check=True)
"""


@pytest.mark.parametrize("roles", ["dev/bot", pytest.param("dev/bot/main,dev/bot/writer", marks=pytest.mark.long)])
def test_a_redirect_cannot_use_a_key_with_a_lead(laptop: Laptop, roles: str) -> None:
    laptop.put("bot/*", "BOT", f"42:{PRIVATE}", "--broker custom --to https://api.github.com --path bot{}")
    (laptop.home / "fetch.py").write_text(REDIRECT)
    run, fetch = f"hexrd run --proxy --as {roles}", "python fetch.py https://api.github.com/bothexr~BOT/getMe"
    laptop.paths.clear()
    refused = laptop.sh(f"{run} {fetch}")
    assert "NO_LEAD" in refused.stdout
    assert not laptop.paths
    (opt_out,) = re.findall("`hexrd run (.*)`", refused.stderr)
    laptop.sh(f"{run} {opt_out} {fetch}; {run} sh -c 'curl -d{{}} https://api.github.com/bot$BOT/getMe'")
    assert laptop.paths == [f"/bot42:{PRIVATE}/getMe"] * 2
    assert "no secret" in laptop.sh(f"{run} {opt_out}X true", status=2).stderr


def test_only_a_lead_that_the_program_got_is_required(laptop: Laptop) -> None:
    laptop.put("query/*", "keys/own", PRIVATE, "--broker custom --to https://api.github.com --query k")
    call = "curl -d{} https://api.github.com/?k=hexr~keys~own"
    assert "NO_LEAD" in laptop.sh(f"hexrd run --proxy --as dev/query --env OWN=keys/own {call}").stdout
    laptop.sh(f"hexrd run --proxy --as dev/query {call}")
    assert laptop.paths[-1] == f"/?k={PRIVATE}"


def test_an_import_adds_the_default_leads_once(laptop: Laptop) -> None:
    (laptop.home / "new.env").write_text(
        f"SLACK_BOT_TOKEN=xoxb-1-{PRIVATE}\nSERPAPI_API_KEY=2{PRIVATE}\n"
        "# hexrd: --to https://api.acme.io --query k\nWORDS=correct-horse-battery-staple-orbit-lantern\n"
    )
    run = "hexrd run --as dev/new --import new.env printenv SLACK_BOT_TOKEN SERPAPI_API_KEY WORDS"
    first = laptop.sh(run).stdout
    assert re.fullmatch(rf"xoxb-({RANDOM}hexr~\w+\n){{3}}", first)
    assert laptop.sh(run).stdout == first


def test_an_outsider_cannot_sign_with_the_placeholder(laptop: Laptop) -> None:
    """Twilio's token also verifies the HMAC of incoming webhooks."""
    forged = hmac.digest(b"hexr~TOKEN", b"event", "sha1")
    for flag, passes in {"": True, "--lead": False}.items():
        laptop.put("sms/*", "TOKEN", PRIVATE, f"--broker custom --to https://api.github.com --basic AC1 {flag}")
        token = laptop.sh("hexrd run --as dev/sms printenv TOKEN").stdout.strip()
        assert (hmac.digest(token.encode(), b"event", "sha1") == forged) is passes


def test_a_put_warns_of_a_value_that_its_inherited_binding_does_not_fit(laptop: Laptop) -> None:
    laptop.put("moved/*", "HOOK", f"{HOOKS}/1/{PRIVATE}", f"--broker custom --to {HOOKS}/1 --path {{}}")
    put = "hexrd dev exec /hexr/provisioner/dev/ann -- hexrd put HOOK --agent dev/moved"
    assert "warning" not in laptop.sh(f"echo {HOOKS}/1/new{PRIVATE} | {put}").stderr
    assert "does not fit" in laptop.sh(f"echo {HOOKS}/2/{PRIVATE} | {put}").stderr


def test_an_import_keeps_the_lead_of_a_comment(laptop: Laptop) -> None:
    def run(hook: str, status: int = 0) -> str:
        (laptop.home / "keys.env").write_text(
            f"# hexrd: --to https://api.acme.io --header 'apikey: {{}}' --also-bearer --lead\nKEY=acme_{PRIVATE[::-1]}\n"
            f"# hexrd: --to {HOOKS}/1 --path {{}}\nHOOK={HOOKS}/{hook}{PRIVATE}\n"
        )
        done = laptop.sh("hexrd run --as dev/imported --import keys.env --rewrite=false printenv KEY HOOK", status)
        assert PRIVATE not in done.stderr
        return done.stdout

    first = run("1/")
    assert re.fullmatch(f"acme_{RANDOM}hexr~KEY\n{HOOKS}/1/{RANDOM}hexr~HOOK\n", first)
    assert run("1/rotated") == first
    assert run("2/", status=2) == ""
