"""CrewAI: each role has its own model key and its own tool secrets."""

import sys

from crewai import LLM, Agent, Crew, Task
from crewai.tools import tool

from hexr import hexr_agent, vault

as_researcher = hexr_agent(name="crew", tenant="dev", role="researcher")
as_writer = hexr_agent(name="crew", tenant="dev", role="writer")


@tool
@as_researcher
def search(text: str) -> str:
    """Searches the web."""
    return f"found with a key of {len(vault.get('SEARCH_KEY'))} characters"


@tool
@as_writer
def publish(text: str) -> str:
    """Publishes an article."""
    return f"published with a token of {len(vault.get('CMS_TOKEN'))} characters"


def model() -> LLM:
    """This client takes its key as text, so each role creates its own."""
    return LLM(model="gpt-4o", api_key=vault.provider("OPENAI_API_KEY")())


def researcher() -> Agent:
    llm = as_researcher(model)()
    return Agent(role="researcher", goal="Find facts", backstory="A librarian", llm=llm, tools=[search])


def writer() -> Agent:
    llm = as_writer(model)()
    return Agent(role="writer", goal="Publish an article", backstory="A reporter", llm=llm, tools=[publish])


ROLES = {"researcher": researcher, "writer": writer}
agents = [ROLES[name]() for name in sys.argv[1:] or ROLES]
tasks = [Task(description="{task}", expected_output="A paragraph", agent=agent) for agent in agents]
print(Crew(agents=agents, tasks=tasks).kickoff({"task": sys.stdin.read()}))
