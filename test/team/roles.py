"""Two roles of one agent read their own secrets with the SDK, and use the team's hidden key."""

from hexr import hexr_agent, vault
from openai import OpenAI


def work() -> str:
    models = OpenAI(api_key=vault.provider("OPENAI_API_KEY")()).models.list()
    return f"{vault.get('note')} {models.data}"


print(hexr_agent(name="shop", tenant="team", role="researcher")(work)())
print(hexr_agent(name="shop", tenant="team", role="writer")(work)())
print(vault.get("API_URL"))
