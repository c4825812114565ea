"""An agent as a web service. It keeps no client: connections belong to the process, so each request can make its own.

hexrd run --as acme/news/researcher -- gunicorn --threads 8 news:wsgi
hexrd run --as acme/news/researcher -- uvicorn news:asgi
"""

from fastapi import FastAPI
from flask import Flask, request

from hexr import AsyncVaultClient, VaultClient, async_hexr_llm, hexr_agent, hexr_llm

wsgi, asgi = Flask(__name__), FastAPI()


def search(question: str, key: str) -> str:
    """Stands for your search service."""
    return f"Articles about {question}, found with a key of {len(key)} characters"


@wsgi.get("/ask")
@hexr_agent(name="news", tenant="acme", role="researcher")
def handle() -> dict[str, str]:
    question = request.args["question"]
    key = VaultClient().get("SEARCH_KEY")
    answer = hexr_llm(provider="openai", model="gpt-4o", system=search(question, key), prompt=question)
    return {"answer": answer.text}


@asgi.get("/ask")
@hexr_agent(name="news", tenant="acme", role="researcher")
async def handle_async(question: str) -> dict[str, str]:
    key = await AsyncVaultClient().get("SEARCH_KEY")
    answer = await async_hexr_llm(provider="openai", model="gpt-4o", system=search(question, key), prompt=question)
    return {"answer": answer.text}
