"""Hand-offs between roles in real frameworks, under `hexrd run` and against a stand-in model.

`make test-frameworks` installs them and runs this file. The programs are in handoffs/.
"""

from __future__ import annotations

import json
import re
import shutil
from collections import Counter
from pathlib import Path
from typing import Any

import pytest

from . import laptop as stand_in
from .fakes import ANSWERS

ROLE_OF_MODEL = {"gpt-4o": "researcher", "gpt-4o-mini": "writer"}
ROLE_OF_SECRET = {"SEARCH_KEY": "researcher", "CMS_TOKEN": "writer", "LIBRARY_KEY": "researcher"}


def completion(request: dict[str, Any]) -> dict[str, Any]:
    """A model that calls its first two tools in turn. Every argument is "writer", which also names CrewAI's coworker."""
    called = {call["function"]["name"] for message in request["messages"] for call in message.get("tool_calls") or []}
    left = [tool["function"] for tool in request.get("tools", [])[:2] if tool["function"]["name"] not in called]
    choice: dict[str, Any] = {"finish_reason": "stop", "message": {"role": "assistant", "content": "Done."}}
    if left:
        name, arguments = left[0]["name"], dict.fromkeys(left[0]["parameters"].get("properties", {}), "writer")
        call = {"id": f"call_{name}", "type": "function", "function": {"name": name, "arguments": json.dumps(arguments)}}
        choice = {"finish_reason": "tool_calls", "message": {"role": "assistant", "tool_calls": [call]}}
    return {**ANSWERS["/chat/completions"], "choices": [{"index": 0, **choice}]}


@pytest.fixture(autouse=True)
def model(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stand_in, "completion", completion)


def run(tmp_path: Path, framework: str) -> tuple[set[str], Counter[tuple[str, str]]]:
    """Checks each model call's key. Returns the tools' results, and the number of gets by path and role."""
    shutil.copytree(Path(__file__).with_name("handoffs"), tmp_path, dirs_exist_ok=True)
    with stand_in.open_laptop(tmp_path) as laptop:
        for scope, owner in {"researcher": "researcher", "writer": "writer", "*": "everybody"}.items():
            laptop.put(f"crew/{scope}", "OPENAI_API_KEY", f"sk-key-of-{owner}", "--broker openai")
            for path in ROLE_OF_SECRET:
                laptop.put(f"crew/{scope}", path, owner)
        laptop.put("crew/researcher", "NOTES", "researcher")

        assert "cannot guarantee" not in laptop.sh(f"hexrd run -- python with_{framework}.py").stderr

        users = laptop.users()
        gets = laptop.sh("hexrd dev exec /hexr/auditor/ben -- hexrd audit query --operation get --output json").stdout

    senders = [ROLE_OF_MODEL[request["model"]] for _, request in laptop.received]
    assert [key for key, _ in laptop.received] == [f"sk-key-of-{role}" for role in senders]
    assert users == [f"crew/{role}" for role in senders]
    results = set(re.findall(r"(?:searched|published|cited|peeked|denied) as \w+", str(laptop.received)))
    return results, Counter((row["path"], row["caller"].rpartition("/")[2]) for row in map(json.loads, gets.splitlines()))


@pytest.mark.parametrize(("framework", "runs"), [("crewai", 6), ("autogen", 4), ("langgraph", 8), ("agents_sdk", 6)])
def test_each_agent_runs_as_its_role(tmp_path: Path, framework: str, runs: int) -> None:
    results, reads = run(tmp_path, framework)
    assert results == {"searched as researcher", "published as writer", "cited as researcher"}
    assert reads == dict.fromkeys(ROLE_OF_SECRET.items(), runs)


@pytest.mark.parametrize("framework", ["pydantic_ai", "llamaindex", "agent_framework"])
def test_each_function_runs_as_its_role_and_a_forgotten_one_as_main(tmp_path: Path, framework: str) -> None:
    results, reads = run(tmp_path, framework)
    assert results == {"searched as researcher", "published as writer", "denied as main"}
    assert reads == {("SEARCH_KEY", "researcher"): 4, ("CMS_TOKEN", "writer"): 4, ("NOTES", "main"): 4}
