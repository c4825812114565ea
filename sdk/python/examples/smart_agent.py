from hexr import hexr_agent, hexr_llm
from hexr.vault import VaultClient

TICKET = "I was charged twice for one order."

@hexr_agent(name="helpdesk", tenant="acme")
def main() -> None:
    vault = VaultClient()
    if "OPENAI_API_KEY" not in vault.list():
        vault.put("OPENAI_API_KEY", "example-openai")  # enough for a mock or a local model

    answer = hexr_llm(provider="openai", model="gpt-4o", prompt=f"Which team should handle this ticket? {TICKET}")
    print(answer.text)

if __name__ == "__main__":
    main()
