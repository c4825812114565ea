"""LangChain: neither the model nor its tool's schema has a key in it."""

from langchain.agents import create_agent
from langchain_openai import ChatOpenAI

from hexr import vault
from hexr.vault import secrets_batch


@secrets_batch("SEARCH_KEY")
def search(query: str, SEARCH_KEY: str) -> str:
    """Searches the web."""
    return f"results for {query}, found with a key of {len(SEARCH_KEY)} characters"


def main(question: str) -> str:
    model = ChatOpenAI(model="gpt-4o", api_key=vault.provider("OPENAI_API_KEY"), stream_usage=True)
    agent = create_agent(model, tools=[search])
    return agent.invoke({"messages": [{"role": "user", "content": question}]})["messages"][-1].content


if __name__ == "__main__":
    print(main("Is all well?"))
