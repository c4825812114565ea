"""Celery forks its workers. LangChain counts streamed tokens only if OPENAI_BASE_URL is unset."""

import os

from celery import Celery
from dotenv import load_dotenv

load_dotenv()
app = Celery("tasks", broker="sqla+sqlite:///queue.db", backend="db+sqlite:///results.db")


@app.task
def describe(product: str) -> str:
    from langchain_openai import ChatOpenAI
    from stripe import StripeClient

    name = StripeClient(os.environ["STRIPE_SECRET_KEY"]).v1.products.retrieve(product).name
    chunks = list(ChatOpenAI(model="gpt-4.1").stream(name))
    tokens = sum(chunk.usage_metadata["total_tokens"] for chunk in chunks if chunk.usage_metadata)
    return f"{''.join(chunk.text for chunk in chunks)} ({tokens} tokens)"


if __name__ == "__main__":
    print(describe.delay("tides").get())
