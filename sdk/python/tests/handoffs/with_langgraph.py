import asyncio

from langchain.agents import create_agent
from langchain_core.tools import tool
from langchain_openai import ChatOpenAI
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command
from team import as_researcher, as_writer, cite, publish, search

from hexr import vault

TASK = {"messages": [("user", "Raft")]}


def model(name: str) -> ChatOpenAI:
    return ChatOpenAI(model=name, api_key=vault.provider("OPENAI_API_KEY"))


def hand_off() -> Command:
    """Hands the task to the writer."""
    return Command(goto="writer", graph=Command.PARENT)


def delegate() -> str:
    """Asks the writer."""
    return writer.with_config(tags=["a copy"]).invoke(TASK)["messages"][-1].content


writer = as_writer(create_agent(model("gpt-4o-mini"), tools=[publish, as_researcher(tool(cite))]))
graph = StateGraph(MessagesState)
graph.add_node("researcher", as_researcher(create_agent(model("gpt-4o"), tools=[search, hand_off])))
graph.add_node("writer", writer)
graph.add_edge(START, "researcher")


async def main() -> None:
    for team in (graph.compile(), as_researcher(create_agent(model("gpt-4o"), tools=[search, delegate]))):
        team.invoke(TASK)
        list(team.stream(TASK))
        await team.ainvoke(TASK)
        async for _ in team.astream(TASK):
            pass


asyncio.run(main())
