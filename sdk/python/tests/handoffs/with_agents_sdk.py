import asyncio

import pytest
from agents import (
    Agent,
    AgentHooks,
    GuardrailFunctionOutput,
    OpenAIChatCompletionsModel,
    Runner,
    function_tool,
    output_guardrail,
    set_tracing_disabled,
)
from openai import AsyncOpenAI
from team import as_researcher, as_writer, cite, publish, search

from hexr import AsyncVaultClient, vault

set_tracing_disabled(True)
key = AsyncVaultClient().provider("OPENAI_API_KEY")


class Hooks(AgentHooks):
    async def on_start(self, *_: object) -> None:
        assert vault.whoami().role == "writer"


@as_writer
@output_guardrail
def guardrail(*_: object) -> GuardrailFunctionOutput:
    return GuardrailFunctionOutput(None, tripwire_triggered=vault.whoami().role != "writer")


@as_writer
class Writer(Agent):
    pass


def model(name: str) -> OpenAIChatCompletionsModel:
    return OpenAIChatCompletionsModel(name, AsyncOpenAI(api_key=key))


def researcher(*tools: object, **options: object) -> Agent:
    return as_researcher(Agent("researcher", model=model("gpt-4o"), tools=[function_tool(search), *tools], **options))


def writers() -> list[Agent]:
    tools = [function_tool(publish), as_researcher(function_tool(cite))]
    parts = {"name": "writer", "model": model("gpt-4o-mini"), "tools": tools, "hooks": as_writer(Hooks())}
    writer = as_writer(Agent(**parts, output_guardrails=[guardrail]))
    return [writer, writer.clone(model=model("gpt-4o-mini")), as_writer(researcher().clone(**parts)), Writer(**parts)]


@as_researcher
async def main() -> None:
    for writer in writers():
        await Runner.run(researcher(handoffs=[writer]), "Raft")
    await Runner.run(researcher(writers()[0].as_tool("ask_writer", "Asks the writer.")), "Raft")


asyncio.run(main())
Runner.run_sync(researcher(handoffs=writers()[:1]), "Raft")
with pytest.raises(TypeError, match="needs a model object"):
    as_writer(Agent("writer", model="gpt-4o"))
