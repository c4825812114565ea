import asyncio

from autogen_agentchat.agents import AssistantAgent
from autogen_agentchat.teams import Swarm
from autogen_agentchat.tools import AgentTool
from autogen_core.tools import FunctionTool
from autogen_ext.models.openai import OpenAIChatCompletionClient
from team import as_researcher, as_writer, cite, publish, search

from hexr import vault


def model(name: str) -> OpenAIChatCompletionClient:
    return OpenAIChatCompletionClient(model=name, api_key=vault.provider("OPENAI_API_KEY")())


async def publish_async(text: str) -> str:
    """Publishes an article."""
    return publish(text)


def researcher(**options: object) -> AssistantAgent:
    return as_researcher(AssistantAgent("researcher", as_researcher(model)("gpt-4o"), max_tool_iterations=4, **options))


def writer(tool: object) -> AssistantAgent:
    tools = [tool, as_researcher(FunctionTool(cite, "Looks up a source."))]
    return as_writer(AssistantAgent("writer", as_writer(model)("gpt-4o-mini"), tools=tools, max_tool_iterations=4))


async def main() -> None:
    for tool in (publish, publish_async):  # AutoGen has no synchronous run, but it runs synchronous tools in a pool
        await Swarm([researcher(tools=[search], handoffs=["writer"]), writer(tool)], max_turns=2).run(task="Raft")
        async for _ in researcher(tools=[search, AgentTool(writer(tool))]).run_stream(task="Raft"):
            pass


asyncio.run(main())
