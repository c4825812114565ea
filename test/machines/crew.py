import os

from hexr import VaultClient, hexr_agent, hexr_llm
from hexr.errors import AccessDeniedError


@hexr_agent(name="crew", tenant="acme", role="researcher")
def research():
    VaultClient().put("notes", "mine", scope="researcher")
    print(hexr_llm(provider="openai", model="gpt-4o", prompt="?").text)


@hexr_agent(name="crew", tenant="acme", role="writer")
def write():
    try:
        VaultClient().get("notes")
    except AccessDeniedError:
        print("denied")
    print(hexr_llm(provider="openai", model="gpt-4o", prompt="?").text)


research()
write()
print(os.environ["PORT"], os.environ["OPENAI_API_KEY"])
