"""Types the console blocks of the manual, and compares the output with what they show."""

import re
import shlex
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from textwrap import dedent

from shell import Shell, until

DOCS = Path(__file__).parents[2] / "docs"
STAND_INS = {
    "/media/offline": "$HOME/offline",
    "/dev/shm": "$HOME",
    "s3://acme-backups/NAME": "s3://acme-backups/$NAME",
    "s3://acme-audit/?region=eu-central-1": "/var/lib/hexrd-archive/",
    "collector.example": "127.0.0.1",
    "node5": "node3",  # that machine is free by then
}
# Commands with these endings are repeated until they show what the page does.
REPEATED = (" status", "hexrd unseal list", "-u hexrd@backup-daily")
ISSUE_TIME = r"\d{4}-\S+\.\d{3}Z"


def text_under(page: str, heading: str) -> str:
    return re.split(f"(?m)^##+ {heading}\n", (DOCS / page).read_text())[1].split("\n##")[0]


def steps(page: str, heading: str) -> Iterator[tuple[str, list[str]]]:
    """Yields each command before the next heading, and the lines of output that the page shows for it."""
    section = text_under(page, heading)
    for real, stand_in in STAND_INS.items():
        section = section.replace(real, stand_in)
    for block in re.findall(r"(?s)```console\n(.*?) *```", section):
        for step in re.split(r"(?m)^\$ ", dedent(block))[1:]:
            command, *shown = step.splitlines()
            yield command, shown


def outline(text: str) -> str:
    """Drops the alignment, and the numbers that differ between runs. The number of voters does not."""
    text = re.sub(" +", " ", text.strip())
    return text if text.startswith("voters") else re.sub(r"\b[0-9a-f]{8,}\b|(\d+[hms])+|\d+", "0", text)


def missing(shown: list[str], output: str) -> list[str]:
    """Returns the shown lines that the output lacks. Three dots stand for any text."""
    printed = [outline(line) for line in output.split("\n")]
    patterns = {line: ".*".join(re.escape(part.strip()) for part in outline(line).split("...")) for line in shown}
    return [line for line, pattern in patterns.items() if not any(re.fullmatch(pattern, got) for got in printed)]


class Reader:
    """An operator in the CA's directory, who answers every question with yes."""

    def __init__(self, sh: Shell, directory: Path) -> None:
        self.sh = sh
        self.directory = directory

    def __call__(self, command: str, code: int = 0) -> str:
        return self.sh(self._line(command), code)

    def follow(self, page: str, heading: str, after: Mapping[str, Callable[[], object]] | None = None) -> str:
        """Returns all that the section's commands printed. `after` has the steps in prose, by a part of the command before."""
        screen, prose = "", dict(after or {})
        commands = list(steps(page, heading))
        assert commands, heading
        for command, shown in commands:
            if revocation := re.match(r"hexrd block (\S+) --issued-before ", command):
                command = revocation[0] + re.findall(f"{revocation[1]} .*?({ISSUE_TIME})", screen)[-1]
            output = self._type(command, shown)
            print(f"$ {command}\n{output}", end="")
            assert not missing(shown, output), f"{command}\n{output}"
            screen += output
            for part in [part for part in prose if part in command]:
                prose.pop(part)()
        assert not prose, heading
        return screen

    def _line(self, command: str) -> str:
        return f"env -C {self.directory} bash -eo pipefail -c {shlex.quote(command)}"

    def _type(self, command: str, shown: list[str]) -> str:
        line = f"echo yes | {self._line(command)} 2>&1"
        if variable := re.fullmatch(r"(\w+)=(\S+)", command):
            self.sh.env[variable[1]] = self(f"printf %s {variable[2]}")
        elif command.endswith(" &"):
            self.sh.start("job", self._line("exec " + command.removesuffix(" &")))
        elif command.startswith("kill $!"):
            self.sh.kill("job")
        elif command.endswith(REPEATED):
            return self._repeat(line, shown)
        else:
            return self.sh(line)
        return ""

    def _repeat(self, line: str, shown: list[str]) -> str:
        output = ""

        def is_as_shown() -> bool:
            nonlocal output
            done = self.sh.attempt(line)
            output = done.stdout
            return done.returncode == 0 and not missing(shown, output)

        until(f"{shown} from {line}", is_as_shown)
        return output
