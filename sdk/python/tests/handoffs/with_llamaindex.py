import asyncio

from functions import TOOLS
from llama_index.core.agent.workflow import AgentWorkflow, FunctionAgent
from llama_index.llms.openai import OpenAI
from team import as_researcher, as_writer

from hexr import vault


def model(name: str) -> OpenAI:
    return OpenAI(model=name, api_key=vault.provider("OPENAI_API_KEY")())


def researcher(*tools: object) -> FunctionAgent:
    llm = as_researcher(model)("gpt-4o")
    return FunctionAgent(name="researcher", description="Searches.", llm=llm, tools=list(tools))


async def main(search: object, writers_tools: list[object]) -> None:
    async def delegate(text: str) -> str:
        """Asks the writer."""
        return str(await writer.run(text))

    llm = as_writer(model)("gpt-4o-mini")
    writer = FunctionAgent(name="writer", description="Publishes.", llm=llm, tools=writers_tools)
    await researcher(search, delegate).run("Raft")
    await AgentWorkflow([researcher(search), writer], root_agent="researcher").run("Raft")


for tools in TOOLS:
    asyncio.run(main(*tools))
