"""Runs the commands under a heading of the guides, and compares the output that they show. Directories stand in for the buckets."""

import re
import shlex
from pathlib import Path

from shell import Shell

DOCS = Path(__file__).parents[2] / "docs"
PAGES = "".join((DOCS / page).read_text() for page in ("machines.md", "deploy-agent.md", "../deploy/README.md"))
BUCKETS = {"backups": "/var/lib/hexrd-backup/", "audit": "/var/lib/hexrd-archive/"}


def section(heading: str) -> str:
    (text,) = re.findall(rf"(?ms)^##+ {re.escape(heading)}\n(.*?)^##", PAGES)
    text = re.sub(r"\\\n +", "", text).replace("/media/offline", "$HOME/offline")
    return re.sub(r"s3://acme-(\w+)/[^'\s]*", lambda m: BUCKETS[m[1]], text)


def fenced(heading: str, language: str) -> str:
    return "".join(re.findall(rf"(?ms)^```{language}\n(.*?)^```", section(heading)))


def commands(heading: str) -> list[str]:
    """Returns the indented lines of the prose, and the lines after a prompt."""
    found: list[str] = []
    for i, part in enumerate(section(heading).split("```")):
        found += re.findall(r"(?m)^\$ (.+)" if i % 2 else r"(?m)^    (.+)", part)
    return found


def follow(sh: Shell, heading: str, who: str = "") -> str:
    """Each line of output that the guide shows must appear. Spacing may differ, and `...` stands for anything."""
    script = "\n".join(commands(heading))
    output = sh(f"{who}bash -ec {shlex.quote(script)} 2>&1")
    for shown in re.findall(r"(?m)^(?!\$ ).+", fenced(heading, "console")):
        pattern = " *".join(".*".join(map(re.escape, word.split("..."))) for word in shown.split())
        assert re.search(pattern, output), f"{heading} shows {shown!r}, but got:\n{output}"
    return output
