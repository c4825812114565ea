"""A project's .env file, which holds placeholders and settings, and which the sandboxed program can edit."""

import re
from collections.abc import Iterator
from shlex import quote

import pytest
from services import REAL, Services
from user import HOME, PLAIN, RUN, User

WHO = 'curl -sS https://api.github.com/user -H "Authorization: Bearer $GITHUB_TOKEN"'
OUTSIDE = "BASH_ENV=shell-secret\nCOLOR=shell-secret\n"


@pytest.fixture
def app(home: User, services: Services) -> Iterator[User]:
    """A shell in a new directory with a .env file, before its import."""
    app = home.cd(HOME / f"app{len(list(HOME.glob('app*')))}")
    app("cp ~/shop.env .env")
    yield app
    app.attempt("hexrd project forget")


@pytest.fixture
def imported(app: User) -> User:
    app(f"{RUN} --import .env -- true")
    return app


def at_a_terminal(line: str) -> str:
    """Returns a command that runs a line in a pseudo-terminal, and answers yes."""
    return f"echo yes | script -qec {quote(line)} /dev/null"


def test_an_import_needs_no_other_flag(app: User) -> None:
    seen = app(f"{RUN} --import .env -- sh -c '{WHO}; echo; echo color $COLOR; env; cat .env'")
    for text in ("octocat", "color teal", "hexr~OPENAI_API_KEY"):
        assert text in seen, seen
    for text in (REAL, "OPENAI_BASE_URL"):
        assert text not in seen, seen
    assert "COLOR" not in app("hexrd list")
    app(f"grep -rF {REAL}GITHUB_TOKEN . ~/.local/state/hexrd-dev", code=1)
    assert app("sed -i s/teal/red/ .env && hexrd run -- sh -c 'test ! -e ~/.ssh && echo $COLOR'") == "red\n"


def test_a_program_with_a_loader_reads_the_file_itself(app: User) -> None:
    app.write("agent.py", "import dotenv, os\nprint(os.getenv('COLOR'))\ndotenv.load_dotenv()\nprint(os.getenv('COLOR'))\n")
    assert app(f"{RUN} --import .env -- python agent.py") == "None\nteal\n"


def test_a_pasted_key_stops_the_start_until_an_import(imported: User) -> None:
    imported(f"sed -i '/^GITHUB_TOKEN/s/=.*/={REAL}GITHUB_TOKEN/' .env")
    said = imported("hexrd run -- true", code=2)
    assert REAL not in said
    imported(recommended(said))
    assert "octocat" in imported(f"hexrd run -- sh -c 'test ! -e ~/.ssh && ! grep {REAL} .env && {WHO}'")


def test_restore_is_refused_inside(imported: User) -> None:
    for restore in ("hexrd project restore", "env -i PATH=$PATH HOME=$HOME hexrd project restore"):
        done = imported.attempt(f"{RUN} -- sh -c {quote(at_a_terminal(restore))}")
        assert done.returncode == 2
        assert "cannot get hidden keys" in done.stdout
    assert REAL not in imported("cat .env")
    imported(f"{at_a_terminal('hexrd project restore')} && cmp .env ~/shop.env")


@pytest.mark.parametrize("target", ["~/private.txt", "../private.txt"])
def test_a_link_that_replaces_the_file_is_not_followed(imported: User, target: str) -> None:
    imported.write("~/private.txt", OUTSIDE)
    imported(f"{RUN} -- ln -sf {target} .env")
    for line, error in {
        "hexrd run -- env": ".env is gone",
        "hexrd run --import .env -- env": "symbolic link",
        f"{PLAIN} -- env": "Review the file",
    }.items():
        done = imported.attempt(line)
        assert done.returncode == 2
        assert error in done.stderr
        assert "shell-secret" not in done.stdout + done.stderr
    assert imported("cat ~/private.txt") == OUTSIDE


def test_the_file_cannot_copy_the_shells_variables(imported: User) -> None:
    imported("echo 'COPIED_TOKEN=${OTHER_TOKEN}' >>.env")
    imported.env |= {"OTHER_TOKEN": "shell-secret"}
    assert "shell-secret" not in imported("hexrd run -- sh -c 'env; cat .env'")
    assert "from your shell" in imported("hexrd run --import .env -- true", code=2)


def test_an_edited_variable_is_refused_outside_until_an_import(imported: User) -> None:
    imported.write("hook", "touch hooked")
    imported(f"{PLAIN} -- true && {RUN} -- sh -c 'echo BASH_ENV=./hook >>.env'")
    assert imported(f"{RUN} -- printenv BASH_ENV") == "./hook\n"
    said = imported(f"{PLAIN} -- bash -c true", code=2)
    assert "may have changed BASH_ENV in .env" in said
    assert "./hook" not in imported.attempt("cat $(hexrd project env)").stdout
    imported(f"test ! -e hooked && {recommended(said)}")
    imported(f"{PLAIN} -- bash -c true && test -e hooked && hexrd run -- test ! -e ~/.ssh")


@pytest.mark.parametrize("run", ["hexrd run", "env -i PATH=$PATH HOME=$HOME hexrd run"])
def test_a_nested_run_gets_a_variable_that_is_only_in_the_file(imported: User, run: str) -> None:
    imported("echo SIZE=9 >>.env")
    seen = imported(f"{RUN} -- {run} --only COLOR -- env").splitlines()
    assert "COLOR=teal" in seen
    assert not [line for line in seen if line.startswith(("SIZE=", "GITHUB_TOKEN=", "OPENAI_API_KEY="))]


def recommended(said: str) -> str:
    (command,) = re.findall("`(hexrd run [^`]*--import[^`]+)`", said)
    return str(command)
