import asyncio
from pathlib import Path

from dotenv import load_dotenv
from gpt_researcher import GPTResearcher


async def report() -> str:
    researcher = GPTResearcher(query="What causes tides?")
    await researcher.conduct_research()
    return await researcher.write_report()


load_dotenv()
Path("report.md").write_text(asyncio.run(report()))
