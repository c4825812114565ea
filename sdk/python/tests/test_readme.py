"""The README's opening run and its count of services are true, and every command in the two READMEs runs in some test."""

from __future__ import annotations

import re
from pathlib import Path

from .conftest import REPOSITORY
from .laptop import open_laptop
from .test_tutorial import KEY, pattern, section, steps

# release_readme.py types these, and looks for the patterns in what they print.
TYPED = {
    "pip install ./sdk/python": r"Successfully installed .*hexr-",
    "hexrd run --import .env -- python agent.py": r"hidden from the.*agent has \S*hexr~OPENAI_API_KEY",
    "hexrd run -- python agent.py": r"^hexrd: running as agent dev/shop, [^\n]*\nthe agent has \S*hexr~OPENAI_API_KEY",
    "make demo": r"/writer +get +notes +denied.*/n4 +member.join.*That was the tour",
    "hexrd hide -- python agent.py": r"ACME_API_KEY +https://api.acme.test",
    "hexrd list": r"ACME_API_KEY.*OPENAI_API_KEY",
    "hexrd put OPENAI_API_KEY": r"version 2.* hidden, bound to https://api.openai.com",
    "hexrd audit summary": r"OPENAI_API_KEY",
    "hexrd ui": r"http://127.0.0.1",
}
# release_readme.py also runs this command, and those under this heading.
VENV = "python3 -m venv ~/.venvs/hexrd && . ~/.venvs/hexrd/bin/activate"
CLUSTER = "Grow a cluster"
# The commands under this heading come from docs/team.md, which `make test-team` follows.
TEAM = "Work as a team"
SDK_README = "sdk/python/README.md"
SDK_TYPED = {
    "pip install './sdk/python[openai]'": r"Successfully installed .*hexr-.* openai-",
    "hexrd run --import .env -- python agent.py": r"hidden from the program.*OPENAI_API_KEY",
    "hexrd run -- python agent.py": r"^hexrd: running as agent dev/shop, ",
    "hexrd list": r"OPENAI_API_KEY[^\n]*hidden from the program",
    "hexrd put SEARCH_KEY": r"version 1",
}
# The first runs this test, and `make test-sandbox-agents` runs the second.
ELSEWHERE = {"make test", "hexrd run --sandbox -- claude"}


def commands_in(page: str, heading: str = "") -> list[str]:
    """A page's command lines, without comments: indented, in a shell block, or quoted in a sentence with a program after --."""
    text = section(page, heading)
    text = re.sub(r"(?ms)^```(python|text|console)\n.*?^```$", "", text)  # other tests run the console blocks
    text = re.sub(r"(?ms)^```\w*\n(.*?)^```$", lambda block: re.sub(r"(?m)^", "    ", block[1]), text)
    text = "\n\n".join(paragraph for paragraph in text.split("\n\n") if "──" not in paragraph)  # diagrams
    found = re.findall(r"(?m)^    +(\S.*)|`(hexrd [^`]*-- [^`]+)`", text)
    return [(line or quoted).partition(" #")[0].strip() for line, quoted in found]


def test_no_command_is_untested() -> None:
    cluster, team = (set(commands_in("README.md", heading)) for heading in (CLUSTER, TEAM))
    assert set(commands_in("README.md")) - cluster - team - ELSEWHERE == {VENV, *TYPED}
    assert team <= set(re.findall(r"(?m)^\$ (.*)", section("docs/team.md")))
    assert commands_in(SDK_README) == [VENV, *SDK_TYPED]


def test_the_opening_run(tmp_path: Path) -> None:
    (_, program), *session = steps("README.md", "hexrd")
    (shop := tmp_path / "shop").mkdir()
    (shop / ".env").write_text(f"OPENAI_API_KEY={KEY}\n")
    (shop / "agent.py").write_text(program)
    said = ""

    with open_laptop(tmp_path) as laptop:
        for command, shown in session:
            done = laptop.sh(f"cd shop; {command}")
            assert re.search(pattern(shown), done.stdout), f"{command}\n{done.stdout}"
            said += done.stdout + done.stderr

        assert [key for key, _ in laptop.received] == [KEY]
        assert KEY not in said
        laptop.sh(f"grep -r {KEY} .", status=1)


def test_the_count_of_services() -> None:
    presets = re.findall(r"(?m)^- name: ", (REPOSITORY / "internal/presets/presets.yaml").read_text(encoding="utf-8"))
    assert re.findall(r"the keys of (\d+) services", section("README.md")) == [str(len(presets))]
