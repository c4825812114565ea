"""hexr_llm sends a prompt to the region and the workspace that the user named, or sends nothing."""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from typing import Any

import pytest

from hexr import InvalidRequestError, hexr_llm, vault
from hexr._startup import ENVIRONMENT

from .fakes import certified, provider
from .laptop import HOSTS, Laptop, open_laptop

EU, GLOBAL = "https://eu.api.openai.com/v1", "https://api.openai.com/v1"

PROGRAM = """
import sys, dotenv, hexr

dotenv.load_dotenv(override=True)
try:
    hexr.hexr_llm(provider=sys.argv[1], model="m", prompt="Why?", secret=sys.argv[2])
except hexr.ProviderError as err:
    assert err.status == 200, err  # the broker's stand-in answers only as OpenAI does
"""

_projects = itertools.count()


@pytest.fixture(scope="module")
def laptop(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Laptop]:
    with open_laptop(tmp_path_factory.mktemp("home")) as opened:
        yield opened


def ask(laptop: Laptop, file: str, setup: str, arguments: str) -> Any:
    """Runs the program in a new project, which has that .env and the readable key READABLE. Returns the request's headers."""
    (project := laptop.home / f"project{next(_projects)}").mkdir()
    (project / ".env").write_text(file + "\n")
    (project / "agent.py").write_text(PROGRAM)
    laptop.headers.clear()
    tls, authority = certified(project / "tls", HOSTS)
    with provider(tls) as direct:  # a fake for the hosts that are reached without the broker
        run = f"HTTPS_PROXY={direct.url} SSL_CERT_FILE={authority} hexrd run -- python agent.py {arguments}"
        laptop.sh(f"cd {project}; {setup}; echo sk-readable | hexrd put READABLE; {run}")
    (headers,) = [*laptop.headers, *(request.headers for request in direct.requests)]
    return headers


@pytest.mark.parametrize("mode", ["--proxy=false", *(pytest.param(it, marks=pytest.mark.long) for it in ("--proxy", ""))])
def test_a_readable_key_beside_a_hidden_one(laptop: Laptop, mode: str) -> None:
    file = f"OPENAI_API_KEY=sk-real-hidden\nOPENAI_BASE_URL={EU}"
    sent = ask(laptop, file, f"hexrd run --import .env {mode} -- true", "openai READABLE")
    assert (sent["host"], sent["authorization"]) == ("eu.api.openai.com", "Bearer sk-readable")


@pytest.mark.long
@pytest.mark.parametrize("variable", ["OPENAI_BASE_URL", "OPENAI_API_BASE"])
@pytest.mark.parametrize(("secret", "key"), [("READABLE", "sk-readable"), ("OPENAI_API_KEY", "sk-real-hidden")])
def test_a_region_that_the_program_loads(laptop: Laptop, variable: str, secret: str, key: str) -> None:
    setup = f"hexrd run --import .env -- true; echo {variable}={EU} >> .env"
    sent = ask(laptop, "OPENAI_API_KEY=sk-real-hidden", setup, f"openai {secret}")
    assert (sent["host"], sent["authorization"]) == ("eu.api.openai.com", f"Bearer {key}")


@pytest.mark.long
@pytest.mark.parametrize("secret", ["READABLE", "ANTHROPIC_API_KEY"])
@pytest.mark.parametrize("where", ["shell", "file"])
def test_anthropics_workspace_is_the_only_custom_header(laptop: Laptop, secret: str, where: str) -> None:
    line = "ANTHROPIC_CUSTOM_HEADERS='Anthropic-Workspace-Id: wrkspc_1\nHost: elsewhere\nX-Other: 1'"
    file, setup = "ANTHROPIC_API_KEY=sk-real-hidden", "hexrd run --import .env -- true"
    file, setup = (file, f"{setup}; export {line}") if where == "shell" else (f"{file}\n{line}", setup)
    sent = ask(laptop, file, setup, f"anthropic {secret}")
    assert (sent["host"], sent["anthropic-workspace-id"], sent.get("x-other")) == ("api.anthropic.com", "wrkspc_1", None)


def chosen_url(monkeypatch: pytest.MonkeyPatch, at_import: dict[str, str], later: dict[str, str]) -> str:
    from hexr._llm import question

    for name, value in at_import.items():
        monkeypatch.setitem(ENVIRONMENT, name, value)
    for name, value in later.items():
        monkeypatch.setenv(name, value)
    return question("openai", "m", "Why?", None, None, None, 1, {}).base_url


@pytest.mark.parametrize(
    ("at_import", "later", "url"),
    [
        ({}, {"OPENAI_BASE_URL": EU}, EU),
        ({"OPENAI_API_BASE": EU}, {}, EU),
        ({}, {"OPENAI_API_BASE": (with_port := "https://eu.api.openai.com:443/v1")}, with_port),
        ({"OPENAI_BASE_URL": EU}, {"OPENAI_BASE_URL": GLOBAL}, EU),
        ({"OPENAI_BASE_URL": f"http://127.0.0.1:9/{'a' * 26}/eu.api.openai.com/v1"}, {"OPENAI_BASE_URL": EU}, EU),
        ({"OPENAI_BASE_URL": f"http://127.0.0.1:9/{'0' * 32}/hexr~KEY/eu.api.openai.com/v1"}, {}, EU),
        ({"OPENAI_BASE_URL": (gateway := "http://127.0.0.1:9/mine/api.openai.com/v1")}, {"OPENAI_API_BASE": EU}, gateway),
        ({}, {"OPENAI_API_BASE": "https://eu.api.openai.com.invalid/v1"}, GLOBAL),
    ],
)
def test_the_default_url(
    monkeypatch: pytest.MonkeyPatch, at_import: dict[str, str], later: dict[str, str], url: str
) -> None:
    assert chosen_url(monkeypatch, at_import, later) == url


@pytest.mark.parametrize("variable", ["OPENAI_BASE_URL", "OPENAI_API_BASE"])
@pytest.mark.parametrize("later", ["OPENAI_BASE_URL", "OPENAI_API_BASE"])
def test_a_region_cannot_be_changed_later(monkeypatch: pytest.MonkeyPatch, variable: str, later: str) -> None:
    with pytest.raises(InvalidRequestError, match="changed after hexr was imported"):
        chosen_url(monkeypatch, {variable: EU}, {later: "https://us.api.openai.com/v1"})


@pytest.mark.usefixtures("hexr_secrets")
def test_another_server_that_is_named_later_needs_base_url(monkeypatch: pytest.MonkeyPatch) -> None:
    vault.put("OPENAI_API_KEY", "sk-readable")
    with provider() as first, provider() as later:
        monkeypatch.setitem(ENVIRONMENT, "OPENAI_BASE_URL", first.url)
        monkeypatch.setenv("OPENAI_BASE_URL", later.url)
        with pytest.raises(InvalidRequestError, match=r'base_url=os.environ\["OPENAI_BASE_URL"\]'):
            hexr_llm(provider="openai", model="m", prompt="Why?")
        assert first.requests == later.requests == []
        hexr_llm(provider="openai", model="m", prompt="Why?", base_url=later.url)
        assert (len(first.requests), len(later.requests)) == (0, 1)
