"""A newcomer pastes the manual's programs in order, and does what each message says."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from .fakes import provider
from .laptop import Laptop, open_laptop
from .test_tutorial import KEY, blocks

NEW_KEY = KEY.replace("Zq8", "New")

# What the page's excerpts leave to the reader.
PRELUDE = "from hexr import vault\n"
# A watch never returns, and a call with three dots is only an outline. The rotations need a service, and have their own tests.
# test_tutorial.py runs crew.py.
NOT_RUNNABLE = re.compile(r"vault\.watch\(|\.\.\.\)|\bapply=|^# crew\.py")

FIRST_PROGRAM = blocks("docs/python.md")[0][1]

ROLE_TESTS = """
import pytest
from hexr import AccessDeniedError, hexr_agent, vault

@hexr_agent(name="news", tenant="acme", role="researcher")
def test_researcher():
    assert vault.get("SEARCH_KEY") == "search-4711"

@hexr_agent(name="news", tenant="acme", role="writer")
def test_writer():
    with pytest.raises(AccessDeniedError):
        vault.get("SEARCH_KEY")

def test_main():
    assert vault.list() == ["OPENAI_API_KEY"]
"""


class Newcomer:
    """Works in the directory shop. ``followed`` lists the advice that was needed."""

    def __init__(self, laptop: Laptop) -> None:
        self.laptop = laptop
        self.followed: list[str] = []
        (laptop.home / "shop").mkdir()

    def sh(self, command: str, status: int = 0) -> str:
        return self.laptop.sh(f"cd shop; exec 2>&1; {command}", status).stdout

    def write(self, name: str, source: str) -> Path:
        file = self.laptop.home / "shop" / name
        file.write_text(source)
        return file

    def import_key(self) -> None:
        self.write("agent.py", "import os\nassert os.environ['OPENAI_API_KEY']\n")
        self.sh(f"echo OPENAI_API_KEY={KEY} >.env; hexrd run --import .env -- python agent.py")

    def run(self, source: str, name: str = "agent.py", command: str = "python agent.py") -> str:
        """Runs a program until it works and gets no advice, and returns its output."""
        file = self.write(name, source)
        for _ in range(5):
            said = self.sh(f"hexrd run -- {command} && echo worked || true")
            assert KEY not in said and NEW_KEY not in said
            if not (advice := self.follow(said, file)):
                assert said.endswith("worked\n"), f"a dead end:\n{file.read_text()}\n{said}"
                return said
            self.followed.append(advice)
        pytest.fail(f"the advice does not help:\n{said}")

    def follow(self, said: str, file: Path) -> str:
        source = file.read_text()
        if found := re.search(r'(?:declare:|agent:)\s+@hexr_agent\((name="[^"]+", tenant="[^"]+")', said):
            file.write_text(re.sub(r'name="[^"]+", tenant="[^"]+"', found[1], source))
            return found[1]
        if found := re.search(r'`(vault.provider\((".+")\)\(\))`', said):
            file.write_text(source.replace(f"vault.get({found[2]})", found[1]))
            return found[1]
        if found := re.search(r"remove this put.*`(hexrd put (\w+))`", said):
            file.write_text(re.sub(rf'.*vault.put\("{found[2]}".*\n', "", source))
            command = found[1]
        elif found := re.search(r"`(hexrd put) PATH`.*\n(?:not found|path): ([\w/]+)", said):
            command = f"{found[1]} {found[2]}"
        elif found := re.search(r"`(hexrd project roles [a-z,]+)`", said):
            command = found[1]
        else:
            return ""
        self.sh(f"echo {NEW_KEY} | {command}")
        return command

    def run_the_page(self, command: str = "python agent.py") -> str:
        programs = [text for kind, text in blocks("docs/python.md") if kind == "python" and not NOT_RUNNABLE.search(text)]
        return "".join(self.run(text if "__main__" in text else PRELUDE + text, command=command) for text in programs)


@pytest.fixture
def user(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Newcomer]:
    with open_laptop(tmp_path_factory.mktemp("home")) as laptop:
        yield Newcomer(laptop)


@pytest.mark.long
def test_in_an_empty_directory(user: Newcomer) -> None:
    with provider() as model:  # the page's keys are readable, so no broker leads to the laptop's stand-in
        said = user.run_the_page(f"env OPENAI_BASE_URL={model.url}/v1 python agent.py")
    said += user.run(FIRST_PROGRAM.replace("helpdesk", "another"))

    assert user.followed == ["hexrd put SHOP_SIGNING_KEY", 'name="helpdesk", tenant="acme"']
    assert "--import" not in said
    assert "signature for shop: " in said
    assert model.requests[0].headers["authorization"] == "Bearer example-openai"
    assert re.search("(?s)TICKETS_TOKEN.*`hexrd list --all-scopes`", user.sh("hexrd list"))
    assert "PAYMENTS_TOKEN" in user.sh("hexrd list --scope refunds")


@pytest.mark.long
def test_after_the_readmes_import(user: Newcomer) -> None:
    user.import_key()
    with provider() as model:  # for the runs as another agent, which has no hidden key
        user.write(
            "launch", f'case $OPENAI_API_KEY in *hexr~*) ;; *) export OPENAI_BASE_URL={model.url}/v1;; esac; exec "$@"'
        )
        command = "sh launch python agent.py"
        user.run(FIRST_PROGRAM.replace("CRM_SIGNING_KEY", "OPENAI_API_KEY"), command=command)  # puts and gets the hidden key
        user.run_the_page(command)

    assert user.followed[:3] == [
        'name="shop", tenant="dev"',
        "hexrd put OPENAI_API_KEY",
        'vault.provider("OPENAI_API_KEY")()',
    ]
    assert {key for key, _ in user.laptop.received} == {NEW_KEY}
    readme = dict(blocks("README.md"))["python"]
    assert "DENIED\nTrue" in user.run(readme + "print('OPENAI_API_KEY' in VaultClient().list())\n")


def test_plain_python(user: Newcomer) -> None:
    user.write("declared.py", FIRST_PROGRAM)
    user.write("bare.py", "from hexr import vault\nprint(vault.get('CRM_SIGNING_KEY'))\n")
    for command in ("python declared.py", "python -m bare"):
        assert f"Error: use `hexrd run -- {command}`" in user.sh(f"{command} private-argument", status=1)
        said = user.sh(f"hexrd run -- {command}")
    assert re.search(r"\n[0-9a-f]{64}\n$", said)


@pytest.mark.long
def test_a_hidden_key_without_a_placeholder(user: Newcomer) -> None:
    user.import_key()
    user.sh(f"echo {KEY} | hexrd put keys/crm --broker custom --to https://crm.test/")
    user.write("agent.py", "from hexr import vault\nvault.get_many(['keys/crm'])\n")
    line, run = re.findall(r"(?m)^this .*`(.+)`$", user.sh("hexrd run -- python agent.py", status=1))
    user.write("agent.py", f"from hexr import vault\nprint({line})\n")
    assert user.sh(run.replace("...", "python agent.py")).endswith("hexr~keys~crm\n")


@pytest.mark.long
def test_pytest_as_the_launcher(user: Newcomer) -> None:
    user.import_key()
    user.sh("echo search-4711 | hexrd put SEARCH_KEY --scope researcher")
    user.laptop.env["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"

    assert "3 passed" in user.run(ROLE_TESTS, "test_roles.py", "pytest -x --tb=short")

    assert user.followed[1:] == ["hexrd project roles researcher", "hexrd project roles researcher,writer"]
    assert re.search(r"(?s)/researcher .* granted.*/writer .* denied", user.sh("hexrd audit query --path SEARCH_KEY"))


@pytest.mark.long
def test_a_computed_role(user: Newcomer) -> None:
    user.write("agent.py", "from hexr import hexr_agent\nhexr_agent('news', 'acme', 'A'.lower())(print)('ran')\n")
    (run,) = re.findall(r"program's file.*`(.+) \.\.\.`", user.sh("hexrd run -- python agent.py", status=1))
    assert user.sh(f"{run} python agent.py").endswith("ran\n")
