"""The manual's index is complete, and its links lead somewhere."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from pathlib import Path

from .conftest import REPOSITORY

DOCS = REPOSITORY / "docs"
NOT_OURS = {"bin", "build", "dist", "jepsen-out", "node_modules", "site-packages"}


def pages() -> Iterator[Path]:
    """Every Markdown file of the project, without those of build output and installed packages."""
    for directory, subdirectories, files in os.walk(REPOSITORY):
        subdirectories[:] = [name for name in subdirectories if not name.startswith(".") and name not in NOT_OURS]
        yield from (Path(directory, name) for name in files if name.endswith(".md"))


def prose(page: Path) -> str:
    return re.sub(r"(?ms)^```.*?^```$", "", page.read_text(encoding="utf-8"))


def links(page: Path) -> list[str]:
    """The targets of a page's links within the repository."""
    return re.findall(r"\]\(([^):\s]+)\)", prose(page))


def anchors(page: Path) -> set[str]:
    """The anchors that GitHub gives to a page's headings."""
    return {re.sub(r"[^\w -]", "", title).lower().replace(" ", "-") for title in re.findall(r"(?m)^#+ (.*)", prose(page))}


def resolves(page: Path, link: str) -> bool:
    name, _, anchor = link.partition("#")
    target = page.parent / (name or page.name)
    if not target.exists():
        return False
    return not anchor or anchor in anchors(target)


def test_the_index_names_every_page() -> None:
    assert {page.name for page in DOCS.glob("*.md")} - set(links(DOCS / "README.md")) == {"README.md"}


def test_no_link_is_broken() -> None:
    assert [f"{page}: {link}" for page in pages() for link in links(page) if not resolves(page, link)] == []
