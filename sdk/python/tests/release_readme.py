"""Types the READMEs' commands into a terminal, in order, starting with an empty virtual environment. Run by `make test-readme`."""

from __future__ import annotations

import contextlib
import json
import os
import re
import shlex
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import httpx

from hexr.testing import find_hexrd

from .conftest import REPOSITORY
from .laptop import Laptop, open_laptop
from .production import open_production
from .test_readme import CLUSTER, SDK_README, SDK_TYPED, TYPED, VENV, commands_in
from .test_tutorial import KEY, blocks, follow
from .test_wrong_class import remedies

OTHER_KEY, NEW_KEY = "Vb7Qm2Xc9Lk4Zt6Rw1Ny8Hd3Jf5Gs0Pa", KEY.replace("Zq8", "New")
AGENT = """
import os, urllib.request, openai
for line in open(".env"):  # as load_dotenv() does
    os.environ.setdefault(*line.strip().split("=", 1))
openai.OpenAI().chat.completions.create(model="gpt-4o", messages=[])
if os.path.exists("use-acme"):
    headers = {"Authorization": "Bearer " + os.environ["ACME_API_KEY"]}
    urllib.request.urlopen(urllib.request.Request("https://api.acme.test/v1", b"{}", headers))
print("the agent has", os.environ["OPENAI_API_KEY"], os.environ["ACME_API_KEY"])
"""


def open_console(screen: str) -> str:
    with httpx.Client(follow_redirects=True, trust_env=False, timeout=120) as browser:
        first = browser.get(re.findall(r"http://\S+", screen)[0]).raise_for_status()
        assert "hexrd" in first.text
    return "\x03"


# The keys to press once a text is on the screen.
ANSWERS: dict[str, Callable[[str], str]] = {
    "hide? [y/N]": lambda _: "y\n",
    "Value (hidden": lambda _: NEW_KEY + "\n",
    "Press Ctrl-C": open_console,
}


def output_of(terminal: int) -> Iterator[str]:
    with contextlib.suppress(OSError):  # how Linux reports that the other side is closed
        while data := os.read(terminal, 1 << 16):
            yield data.decode().replace("\r", "")


def type_in(laptop: Laptop, directory: Path, command: str) -> str:
    ours, theirs = os.openpty()
    shell, screen, answers = ["setsid", "--ctty", "sh", "-c", f"exec {command}"], "", dict(ANSWERS)
    with subprocess.Popen(shell, cwd=directory, env=laptop.env, stdin=theirs, stdout=theirs, stderr=theirs) as process:
        os.close(theirs)
        try:
            for text in output_of(ours):
                screen += text
                for question in [question for question in answers if question in screen]:
                    os.write(ours, answers.pop(question)(screen).encode())
            assert process.wait() == 0, f"{command}\n{screen}"
        finally:
            os.close(ours)
    return screen


def activate_empty_venv(laptop: Laptop) -> None:
    go = json.loads(subprocess.check_output(["go", "env", "-json", "GOROOT", "GOCACHE", "GOMODCACHE"]))
    laptop.env |= go | {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": os.environ["PIP_FIND_LINKS"]}
    laptop.env["PATH"] = f"{go['GOROOT']}/bin:{os.defpath}"
    laptop.env["PATH"] = laptop.sh(VENV.replace("python3", sys.executable) + " && printenv PATH").stdout.strip()
    laptop.sh("go telemetry off; ! command -v hexrd")


def test_a_first_visit(tmp_path: Path) -> None:
    (shop := tmp_path / "shop").mkdir()
    (shop / ".env").write_text(f"OPENAI_API_KEY={KEY}\nACME_API_KEY={OTHER_KEY}\n")
    (shop / "agent.py").write_text(AGENT)
    with open_laptop(tmp_path) as laptop:
        activate_empty_venv(laptop)
        laptop.sh("pip install --no-compile openai")

        for command in filter(TYPED.__contains__, commands_in("README.md")):
            if command.startswith("hexrd hide"):  # until now, the call would not pass through hexrd to the stand-in
                (shop / "use-acme").touch()
            screen = type_in(laptop, shop if command.startswith("hexrd") else REPOSITORY, command)
            assert re.search(TYPED[command], screen, re.DOTALL), f"{command}\n{screen}"
            assert KEY not in screen
            if command == "make demo":
                assert max(map(len, screen.partition("A three-node cluster")[2].splitlines())) <= 120

        assert laptop.sh("cd shop; hexrd run -- python agent.py").stdout.count("hexr~") == 2
        assert [key for key, _ in laptop.received] == [KEY, KEY, KEY, OTHER_KEY, NEW_KEY, OTHER_KEY]
        follow("README.md", laptop, "Write an agent")


def test_a_first_visit_to_the_sdk(tmp_path: Path) -> None:
    agent, framework, tool = (text for _, text in blocks(SDK_README))
    (shop := tmp_path / "shop").mkdir()
    (shop / ".env").write_text(f"OPENAI_API_KEY={KEY}\n")
    (shop / "agent.py").write_text(agent + "import os; print(os.environ)")
    with open_laptop(tmp_path) as laptop:
        activate_empty_venv(laptop)

        for command in commands_in(SDK_README)[1:]:
            screen = type_in(laptop, shop if command.startswith("hexrd") else REPOSITORY, command)
            assert re.search(SDK_TYPED[command], screen, re.DOTALL), f"{command}\n{screen}"
            assert KEY not in screen

        (shop / "framework.py").write_text(framework)
        laptop.sh(f"cd shop; hexrd run -- {sys.executable} framework.py")  # this Python has LangChain
        assert [key for key, _ in laptop.received] == [KEY] * 3
        (shop / "tool.py").write_text(tool + "    return SEARCH_KEY\nprint(search('Raft'))")
        assert laptop.sh("cd shop; hexrd run -- python tool.py").stdout == NEW_KEY + "\n"


def test_a_cluster_grows(tmp_path: Path) -> None:
    *steps, get = commands_in("README.md", CLUSTER)
    steps = [f"until {step} | grep 'more of 4'; do :; done" if step.endswith("status") else step for step in steps]
    audit = "hexrd --context test audit query --path SEARCH_KEY --output json"
    script = "\n".join(["trap 'kill $(jobs -p); wait' EXIT", *steps, f"{get} > value", f"{audit} > rows"])
    laptop = Laptop(tmp_path, {"HOME": str(tmp_path), "PATH": f"{Path(find_hexrd()).parent}:{os.defpath}"})

    laptop.sh(f"timeout 200 bash -ec {shlex.quote(script)}")

    assert (tmp_path / "value").read_text().strip() == "sk-1234"
    rows = map(json.loads, (tmp_path / "rows").read_text().splitlines())
    assert {(row["operation"], row["node"]) for row in rows} >= {("put", "n1"), ("get", "n4")}


def test_the_remedy_for_the_wrong_class(tmp_path: Path) -> None:
    with open_laptop(tmp_path) as laptop, open_production(laptop):
        laptop.sh("hexrd context add test --from .")
        for command in ("echo v | hexrd --context test put K --agent remedy/bot", "hexrd $PROVISIONER audit query"):
            for issue, flags, _ in remedies(laptop.sh(f"! {command}").stderr):
                laptop.sh(f"test -d {issue.split()[-1]} || {issue}; {command} {flags}")
