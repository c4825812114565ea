"""docs/tutorial.md and the README's program, as they stand, with a stand-in for OpenAI."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest

from .conftest import REPOSITORY
from .laptop import Laptop, open_laptop

KEY = "sk-proj-Zq8Lm2Vt7Rk4Xw9Bn3Hc6Jd1Fs5Gp0Ya"


@pytest.fixture(scope="module")
def laptop(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Laptop]:
    with open_laptop(tmp_path_factory.mktemp("home")) as opened:
        yield opened


def blocks(page: str) -> list[tuple[str, str]]:
    """The language and text of each fenced block."""
    return re.findall(r"(?ms)^```(\w+)\n(.*?)^```$", (REPOSITORY / page).read_text(encoding="utf-8"))


def steps() -> Iterator[tuple[str, str]]:
    """Each command of the tutorial, and the output that it shows. A program's first line names its file."""
    for language, text in blocks("docs/tutorial.md"):
        if language == "python":
            yield f"cat > {text.split()[1]} <<'EOF'\n{text}EOF", ""
        else:
            yield from re.findall(r"(?m)^\$ (.*)\n((?:[^$].*\n)*)", text.replace("sk-proj-...", KEY))


def pattern(shown: str) -> str:
    """Matches whole lines, with any spacing, and any text for three dots."""
    lines = (" *".join(map(re.escape, line.split())).replace(re.escape("..."), ".*") for line in shown.splitlines())
    return "(?m)" + "".join(f"^{line} *\n" for line in lines)


def test_tutorial(laptop: Laptop) -> None:
    done = laptop.sh("\nprintf '\\f'\n".join(command for command, _ in steps()))

    for (command, shown), printed in zip(steps(), done.stdout.split("\f"), strict=True):
        assert re.search(pattern(shown), printed), f"{command}\n{printed}"
    assert [key for key, _ in laptop.received] == [KEY, KEY]
    assert KEY not in done.stdout + done.stderr
    (only_line,) = laptop.sh("cd crew && hexrd list >/dev/null 2>&1 && hexrd run -- true crew.py").stderr.splitlines()
    assert only_line.startswith("hexrd: running as agent acme/crew/researcher,")
    assert "/crew/main" not in laptop.sh("cd crew && hexrd audit query --outcome denied").stdout


def test_readme_scopes(laptop: Laptop) -> None:
    (laptop.home / "scopes.py").write_text(dict(blocks("README.md"))["python"] + "print(research())\nwrite()\n")

    done = laptop.sh("hexrd run -- python scopes.py", status=1)

    assert done.stdout == "sk-1234\n"
    assert "hexr.errors.AccessDeniedError: " in done.stderr
