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
        done = laptop.sh("hexrd run --as dev/imported --import keys.env --proxy printenv KEY HOOK", status)
        assert PRIVATE not in done.stderr
        return done.stdout

    first = run("1/")
    assert re.fullmatch(f"acme_{RANDOM}hexr~KEY\n{HOOKS}/1/{RANDOM}hexr~HOOK\n", first)
    assert run("1/rotated") == first
    assert run("2/", status=2) == ""
