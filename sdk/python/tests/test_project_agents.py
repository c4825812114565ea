"""A project has one agent for each environment, and its source declares only one of them."""

from __future__ import annotations

from pathlib import Path

import pytest

from hexr import _spiffe
from hexr._spiffe import Declared

from .laptop import open_laptop

PROGRAM = """
from hexr import VaultClient, hexr_agent

@hexr_agent("shop", "dev")
def main():
    print(VaultClient().get("STAGE"))

main()
"""


def test_a_declaration_accepts_only_the_agents_of_its_project(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_spiffe, "_PROJECT_AGENTS", [("dev", "shop"), ("dev", "shop-live")])
    writer, prefix = Declared("dev", "shop", "writer"), "spiffe://hexr.cloud/agent/"
    assert writer.matches(prefix + "dev/shop-live/writer")
    for other in ("dev/shop-live/main", "dev/blog/writer", "acme/shop-live/writer"):
        assert not writer.matches(prefix + other)
    assert not Declared("dev", "blog").matches(prefix + "dev/shop-live/main")


@pytest.mark.long
def test_one_source_runs_in_each_environment(tmp_path: Path) -> None:
    with open_laptop(tmp_path) as laptop:
        (laptop.home / "shop").mkdir()
        (laptop.home / "shop/agent.py").write_text(PROGRAM)
        for agent, stage in {"dev/shop": "test", "dev/shop-live": "live"}.items():
            laptop.sh(f"cd shop; echo STAGE={stage} | hexrd run --as {agent} --import /dev/stdin true")
        assert laptop.sh("cd shop; hexrd run python agent.py").stdout == "test\n"
        assert laptop.sh("cd shop; hexrd run --as dev/shop-live python agent.py").stdout == "live\n"
        assert "IdentityError" in laptop.sh("cd shop; hexrd run --as dev/blog python agent.py", status=1).stderr
