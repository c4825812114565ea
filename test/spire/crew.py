"""Two roles in one program. For each line of input, each uses its own keys and is refused the other's."""

import sys

import pytest
from hexr import AccessDeniedError, hexr_agent, vault
from openai import OpenAI


def work(role: str, other: str) -> None:
    assert vault.get(f"db/{role}") == f"password-of-{role}"
    for path in (f"db/{other}", "OPENAI_API_KEY"):
        with pytest.raises(AccessDeniedError):
            vault.get(path)
    with OpenAI(api_key=vault.provider("OPENAI_API_KEY"), max_retries=0) as openai:
        assert openai.chat.completions.create(model="gpt-4o", messages=[]).choices[0].message.content == role


@hexr_agent(name="crew", tenant="acme", role="researcher")
def research() -> None:
    work("researcher", other="writer")


@hexr_agent(name="crew", tenant="acme", role="writer")
def write() -> None:
    work("writer", other="researcher")


for _ in sys.stdin:
    research()
    write()
    print("both roles worked", flush=True)
