"""Uses a plain and a brokered key, once for each line of input. It retries nothing itself."""

import sys

from hexr import VaultClient, hexr_agent
from openai import OpenAI


@hexr_agent(name="bot", tenant="acme")
def main() -> None:
    vault, openai = VaultClient(), OpenAI(max_retries=0)
    assert "sk-real" not in openai.api_key
    for _ in sys.stdin:
        plain = vault.get("db/url")
        answer = openai.chat.completions.create(model="gpt-4o", messages=[])
        print(plain, answer.choices[0].message.content, flush=True)  # noqa: T201


main()
