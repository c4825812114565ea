"""The schemas that frameworks make of tools never show a secret.

CrewAI brings a hundred packages, so only `make test-frameworks` installs it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Literal

import pytest

from hexr import hexr_agent
from hexr import vault as functions
from hexr.vault import secrets_batch


@pytest.fixture(autouse=True)
def keys(become: Callable[..., str], agent: str) -> None:
    become(agent)
    functions.put("OPENAI_API_KEY", "sk-open")


def tool(query: str, OPENAI_API_KEY: str, limit: int = 3) -> str:
    """Searches."""
    return f"{query} {limit} {len(OPENAI_API_KEY)}"


@pytest.mark.long
def test_langchain() -> None:
    tools = pytest.importorskip("langchain_core.tools")
    made = tools.StructuredTool.from_function(secrets_batch(["OPENAI_API_KEY"])(tool))
    assert set(made.args) == {"query", "limit"}
    assert "OPENAI" not in str(made.get_input_jsonschema())
    assert made.invoke({"query": "q"}) == "q 3 7"


@pytest.mark.long
def test_langchain_never_passes_a_hidden_argument() -> None:
    """These tools keep working if a model guesses the name of a secret's parameter. One without a schema is refused."""
    tools = pytest.importorskip("langchain_core.tools")
    schema = pytest.importorskip("pydantic").create_model("Arguments", query=(str, ...))

    @secrets_batch("OPENAI_API_KEY")
    def run(self: object, query: str, OPENAI_API_KEY: str) -> int:
        return len(OPENAI_API_KEY)

    subclass = type("Search", (tools.BaseTool,), {"_run": run, "__module__": __name__})
    guessed = {"query": "q", "OPENAI_API_KEY": "x"}
    assert subclass(name="search", description="Searches.", args_schema=schema).invoke(guessed) == 7
    assert tools.tool(secrets_batch(["OPENAI_API_KEY"])(tool)).invoke(guessed) == "q 3 7"
    with pytest.raises(TypeError, match="is injected"):
        subclass(name="search", description="Searches.").invoke(guessed)


@pytest.mark.filterwarnings("ignore:'asyncio.iscoroutinefunction':DeprecationWarning")  # AutoGen's own call
def test_autogen() -> None:
    core = pytest.importorskip("autogen_core")
    tools = pytest.importorskip("autogen_core.tools")
    made = tools.FunctionTool(secrets_batch(["OPENAI_API_KEY"])(tool), description="Searches.")
    assert set(made.schema["parameters"]["properties"]) == {"query", "limit"}
    assert "OPENAI" not in str(made.schema)
    assert asyncio.run(made.run_json({"query": "q", "limit": 1}, core.CancellationToken())) == "q 1 7"


@pytest.mark.parametrize("decorate", [hexr_agent("crew", "acme", "writer"), secrets_batch(["OPENAI_API_KEY"])])
def test_autogen_finds_the_names_in_quoted_annotations(decorate) -> None:
    def search(kind: Literal["web", "news"], OPENAI_API_KEY: str) -> str:
        return kind

    made = pytest.importorskip("autogen_core.tools").FunctionTool(decorate(search), description="Searches.")
    assert made.schema["parameters"]["properties"]["kind"]["enum"] == ["web", "news"]


def test_crewai() -> None:
    crewai = pytest.importorskip("crewai.tools")
    made = crewai.tool("search")(secrets_batch(["OPENAI_API_KEY"])(tool))
    assert set(made.args_schema.model_json_schema()["properties"]) == {"query", "limit"}
    assert made.run(query="q", limit=1) == "q 1 7"
