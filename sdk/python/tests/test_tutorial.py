"""docs/tutorial.md, docs/keys.md and the README's programs, as they stand, with a stand-in for OpenAI."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest

from .conftest import REPOSITORY
from .laptop import Laptop, open_laptop

KEY = "sk-proj-Zq8Lm2Vt7Rk4Xw9Bn3Hc6Jd1Fs5Gp0Ya"


@pytest.fixture(scope="module")
def shared_laptop(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Laptop]:
    with open_laptop(tmp_path_factory.mktemp("home")) as opened:
        yield opened


@pytest.fixture
def laptop(shared_laptop: Laptop) -> Laptop:
    shared_laptop.received.clear()
    return shared_laptop


def section(page: str, heading: str = "") -> str:
    """The text from a heading to the next second-level one. Without a heading, the whole page."""
    text = (REPOSITORY / page).read_text(encoding="utf-8")
    return text.split(f"# {heading}\n")[1].partition("\n## ")[0] if heading else text


def blocks(page: str, heading: str = "") -> list[tuple[str, str]]:
    """The language and text of each fenced block."""
    return re.findall(r"(?ms)^```(\w+)\n(.*?)^```$", section(page, heading))


def steps(page: str = "docs/tutorial.md", heading: str = "") -> Iterator[tuple[str, str]]:
    """Each command of a page, and the output that it shows. A program's first line names its file."""
    for language, text in blocks(page, heading):
        if language == "python":
            yield f"cat > {text.split()[1]} <<'EOF'\n{text}EOF", ""
        else:
            for command, shown in re.findall(r"(?m)^\$ (.*)\n((?:[^$].*\n)*)", text):
                yield command.replace("sk-proj-...", KEY), shown


def pattern(shown: str) -> str:
    """Matches whole lines, with any spacing, and any text for three dots."""
    lines = (" *".join(map(re.escape, line.split())).replace(re.escape("..."), ".*") for line in shown.splitlines())
    return "(?m)" + "".join(f"^{line} *\n" for line in lines)


@pytest.mark.long
def test_tutorial(laptop: Laptop) -> None:
    done = laptop.sh("\nprintf '\\f'\n".join(command for command, _ in steps()))

    for (command, shown), printed in zip(steps(), done.stdout.split("\f"), strict=True):
        assert re.search(pattern(shown), printed), f"{command}\n{printed}"
    assert [key for key, _ in laptop.received] == [KEY, KEY]
    assert KEY not in done.stdout + done.stderr
    (only_line,) = laptop.sh("cd newsroom && hexrd list >/dev/null 2>&1 && hexrd run -- true agent.py").stderr.splitlines()
    assert only_line.startswith("hexrd: running as agent dev/newsroom/researcher,")
    assert "/newsroom/main" not in laptop.sh("cd newsroom && hexrd audit query --outcome denied").stdout


def follow(page: str, laptop: Laptop, heading: str = "") -> None:
    """Runs a page's program and console commands in a new directory, and compares their output with the page's."""
    (directory := laptop.home / page).mkdir(parents=True)
    assert any(shown for _, shown in steps(page, heading))
    for command, shown in steps(page, heading):
        printed = laptop.sh(f"cd {directory}\n{command}").stdout
        assert re.search(pattern(shown), printed), f"{command}\n{printed}"


@pytest.mark.parametrize(
    ("page", "heading"), [("README.md", "Write an agent"), pytest.param("docs/python.md", "Roles", marks=pytest.mark.long)]
)
def test_a_program_with_roles(page: str, heading: str, laptop: Laptop) -> None:
    follow(page, laptop, heading)


def commands(page: str) -> list[str]:
    """Each indented hexrd command."""
    return re.findall(r"(?m)^    (hexrd .*)", (REPOSITORY / page).read_text(encoding="utf-8"))


@pytest.mark.long
def test_readme_first_runs_and_replacing_the_key(laptop: Laptop) -> None:
    (shop := laptop.home / "shop").mkdir()
    (shop / ".env").write_text(f"OPENAI_API_KEY={KEY}\nSESSION_SECRET=k3j4h5g6f7d8s9a0k3j4h5g6f7\nMODEL=gpt-4o\n")
    (shop / "agent.py").write_text("import hexr; hexr.hexr_llm(provider='openai', model='gpt-4o', prompt='?')")
    (shop / "replace_key.py").write_text(dict(blocks("docs/keys.md"))["python"])
    (shop / "new-key").write_text(f"{KEY}2\n")
    first, later, *_ = commands("README.md")
    (replace,) = (command for command in commands("docs/keys.md") if "replace_key.py" in command)

    report = laptop.sh(f"cd shop; {first}; {replace}").stderr
    (only_line,) = laptop.sh(f"cd shop; {later}").stderr.splitlines()

    assert re.search(pattern(dict(blocks("README.md"))["text"]), re.sub(r"(?m)^ +", "", report)), report
    assert only_line.startswith("hexrd: running as agent dev/shop, ")
    assert [key for key, _ in laptop.received] == [KEY, f"{KEY}2"]
    assert laptop.users()[-2:] == ["shop/main"] * 2


@pytest.mark.long
def test_a_shared_key_leaked(tmp_path_factory: pytest.TempPathFactory) -> None:
    shown = commands("docs/keys.md")
    first = next(i for i, command in enumerate(shown) if "--all-scopes" in command and "--overdue" not in command)
    copies, users, *replace = shown[first:]
    call = """hexrd run -- sh -c 'curl -fsS -d {} -H "Authorization: Bearer $OPENAI_API_KEY" $OPENAI_BASE_URL/chat/completions'"""
    call_from_both = f"cd shop; {call}; cd ../blog; {call}"

    with open_laptop(tmp_path_factory.mktemp("home")) as laptop:  # the tenant's key would reach other tests
        laptop.sh(
            f"mkdir shop blog; cd shop; echo OPENAI_API_KEY={KEY} > .env; hexrd run --import .env --proxy=false -- true"
        )
        laptop.put("*", "OPENAI_API_KEY", KEY, "--broker openai")
        laptop.sh(call_from_both)

        assert re.findall(r"/agent/(\S+)", laptop.sh(f"cd shop; {copies}").stdout) == ["dev/*", "dev/shop/*"]
        assert re.findall(r"(\w+)/main +use", laptop.sh(f"cd shop; {users}").stdout) == ["shop", "blog"]
        for flags in ("", "--tenant dev"):
            for command in replace:
                laptop.sh(f"cd shop; echo {KEY}2 | {command} {flags}")
        laptop.sh(call_from_both)

    assert [key for key, _ in laptop.received] == [KEY, KEY, f"{KEY}2", f"{KEY}2"]


@pytest.mark.long
def test_only_a_provisioner_withdraws_a_key(tmp_path_factory: pytest.TempPathFactory) -> None:
    (withdraw,) = (command for command in commands("docs/keys.md") if command.startswith("hexrd delete"))
    not_found, denied, not_allowed = 3, 4, 9
    as_blog = "hexrd dev exec /agent/dev/blog/main -- hexrd"

    with open_laptop(tmp_path_factory.mktemp("home")) as laptop:
        laptop.sh("mkdir shop; cd shop; echo PORT=80 > .env; hexrd run --import .env -- true")
        laptop.put("blog/*", "OPENAI_API_KEY", KEY, "--broker none")
        for change in ("put", "delete", "destroy --all"):
            laptop.sh(f"echo other | {as_blog} {change} OPENAI_API_KEY", denied)
        assert "is shadowed" in laptop.sh(f"echo other | {as_blog} put OPENAI_API_KEY --scope main", not_allowed).stderr
        assert laptop.sh(f"{as_blog} get OPENAI_API_KEY").stdout == KEY

        laptop.sh(f"cd shop; {withdraw}")
        laptop.sh(f"{as_blog} get OPENAI_API_KEY", not_found)
