import asyncio

from functions import TOOLS
from openai import AsyncOpenAI
from pydantic_ai import Agent
from pydantic_ai.models.openai import OpenAIChatModel
from pydantic_ai.providers.openai import OpenAIProvider
from team import as_researcher, as_writer

from hexr import AsyncVaultClient


def model(name: str) -> OpenAIChatModel:
    client = AsyncOpenAI(api_key=AsyncVaultClient().provider("OPENAI_API_KEY"))
    return OpenAIChatModel(name, provider=OpenAIProvider(openai_client=client))


async def main(search: object, writers_tools: list[object]) -> None:
    async def delegate(text: str) -> str:
        """Asks the writer."""
        return (await writer.run(text)).output

    writer = Agent(as_writer(model)("gpt-4o-mini"), tools=writers_tools)
    researcher = Agent(as_researcher(model)("gpt-4o"), tools=[search, delegate])
    await researcher.run("Raft")
    async with researcher.iter("Raft") as steps:
        async for _ in steps:
            pass


for tools in TOOLS:
    asyncio.run(main(*tools))
