"""respx and VCR match requests by the services' own URLs. Only the last test may reach a service."""

import os

import requests
import respx
import vcr
from dotenv import load_dotenv
from openai import OpenAI

load_dotenv()


def ask(question: str) -> str | None:
    messages = [{"role": "user", "content": question}]
    return OpenAI().chat.completions.create(model="gpt-5", messages=messages).choices[0].message.content


def search(query: str) -> str:
    headers = {"X-API-KEY": os.environ["SERPER_API_KEY"]}
    reply = requests.post("https://google.serper.dev/search", headers=headers, json={"q": query}, timeout=60)
    return reply.json()["organic"][0]["title"]


@respx.mock
def test_respx() -> None:
    reply = {"choices": [{"message": {"content": "mocked"}}]}
    respx.post("https://api.openai.com/v1/chat/completions").respond(json=reply)
    assert ask("respx") == "mocked"


@vcr.use_cassette("cassette.yaml")
def test_vcr() -> None:
    assert ask("VCR") == "recorded"
    assert search("VCR") == "recorded"


def test_live() -> None:
    assert ask(search("tides")) == "OpenAI knows: fact-serper"
