"""AutoGen: each role has its own model key and its own tool secrets."""

import asyncio
import sys

from autogen_agentchat.agents import AssistantAgent
from autogen_agentchat.teams import RoundRobinGroupChat
from autogen_ext.models.openai import OpenAIChatCompletionClient

from hexr import hexr_agent, vault

as_researcher = hexr_agent(name="crew", tenant="dev", role="researcher")
as_writer = hexr_agent(name="crew", tenant="dev", role="writer")


@as_researcher
def search(text: str) -> str:
    """Searches the web."""
    return f"found with a key of {len(vault.get('SEARCH_KEY'))} characters"


@as_writer
def publish(text: str) -> str:
    """Publishes an article."""
    return f"published with a token of {len(vault.get('CMS_TOKEN'))} characters"


def model() -> OpenAIChatCompletionClient:
    """This client takes its key as text, so each role creates its own."""
    return OpenAIChatCompletionClient(model="gpt-4o", api_key=vault.provider("OPENAI_API_KEY")())


def researcher() -> AssistantAgent:
    llm = as_researcher(model)()
    return AssistantAgent("researcher", llm, tools=[search], reflect_on_tool_use=True)


def writer() -> AssistantAgent:
    llm = as_writer(model)()
    return AssistantAgent("writer", llm, tools=[publish], reflect_on_tool_use=True)


ROLES = {"researcher": researcher, "writer": writer}
agents = [ROLES[name]() for name in sys.argv[1:] or ROLES]
team = RoundRobinGroupChat(agents, max_turns=len(agents))
print(asyncio.run(team.run(task=sys.stdin.read())).messages[-1].to_text())
