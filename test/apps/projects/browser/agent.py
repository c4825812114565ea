"""Opens a page with browser-use and with Playwright, each of which launches Chromium in its own way."""

import asyncio
import os
import shutil
from pathlib import Path

from browser_use import Agent, Browser, ChatOpenAI
from dotenv import load_dotenv
from playwright.sync_api import sync_playwright

PAGE = "https://news.example.com/tides"
CHROMIUM = shutil.which("chromium")


async def summary() -> str | None:
    browser = Browser(executable_path=CHROMIUM, headless=True, chromium_sandbox=False)
    agent = Agent(task=f"Summarize {PAGE}", llm=ChatOpenAI(model=os.environ["MODEL"]), browser=browser, use_judge=False)
    return (await agent.run(max_steps=3)).final_result()


def headline() -> str:
    with sync_playwright() as playwright:
        page = playwright.chromium.launch(executable_path=CHROMIUM).new_page()
        page.goto(PAGE)
        return page.inner_text("h1")


load_dotenv()
Path("answer.txt").write_text(f"browser-use: {asyncio.run(summary())}\nPlaywright: {headline()}")
