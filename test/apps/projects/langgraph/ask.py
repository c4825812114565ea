"""Plays the user: asks the running agent a question."""

from langgraph_sdk import get_sync_client

question = {"messages": [{"role": "user", "content": "What causes tides?"}]}
state = get_sync_client(url="http://localhost:2024").runs.wait(None, "agent", input=question)
print(state["messages"][-1]["content"])
