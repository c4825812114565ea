"""The server runs the graph asynchronously, so the tool calls Tavily with aiohttp, which ignores HTTPS_PROXY."""

import os

from langchain.agents import create_agent
from langchain_openai import ChatOpenAI
from langchain_tavily import TavilySearch

graph = create_agent(ChatOpenAI(model=os.environ["MODEL"]), tools=[TavilySearch(max_results=1)])
