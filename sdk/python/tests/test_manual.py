"""The manual's index is complete, and its links lead somewhere."""

from __future__ import annotations

import re
from pathlib import Path

from .conftest import REPOSITORY

DOCS = REPOSITORY / "docs"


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
    beside_code = [
        "broker/DESIGN.md",
        "client/DESIGN.md",
        "cmd/hexrd/internal/ingest/DESIGN.md",
        "cmd/hexrd/internal/run/DESIGN.md",
        "deploy/README.md",
        "jepsen/AVAILABILITY.md",
        "test/README.md",
        "test/bench/RESULTS.md",
        "test/attacks/README.md",
    ]
    pages = [*REPOSITORY.glob("*.md"), *DOCS.rglob("*.md"), *(REPOSITORY / name for name in beside_code)]
    assert [f"{page.name}: {link}" for page in pages for link in links(page) if not resolves(page, link)] == []
