import asyncio

from agent_framework import Agent, WorkflowBuilder
from agent_framework.openai import OpenAIChatCompletionClient
from functions import TOOLS
from team import as_researcher, as_writer

from hexr import vault


def model(name: str) -> OpenAIChatCompletionClient:
    return OpenAIChatCompletionClient(model=name, api_key=vault.provider("OPENAI_API_KEY")())


def researcher(*tools: object) -> Agent:
    return Agent(as_researcher(model)("gpt-4o"), name="researcher", tools=list(tools))


async def main(search: object, writers_tools: list[object]) -> None:
    writer = Agent(as_writer(model)("gpt-4o-mini"), name="writer", tools=writers_tools)
    await researcher(search, writer.as_tool()).run("Raft")
    first = researcher(search)
    await WorkflowBuilder(start_executor=first).add_edge(first, writer).build().run("Raft")


for tools in TOOLS:
    asyncio.run(main(*tools))
