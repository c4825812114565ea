"""Spans of Groq's real client. Run by `make test-python-hosts`."""

from __future__ import annotations

import asyncio
from typing import Any

import groq
import pytest
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

from hexr import hexr_llm

from .fakes import ANSWERS, OPENAI_CHUNKS, OPENAI_USAGE, provider

KEY, MODEL = "gsk_sentinel93b1", "llama-3.1-8b-instant"
CHAT: Any = {"model": MODEL, "messages": [{"role": "user", "content": "Confidential"}]}


def test_each_call_has_a_span_with_its_cost_and_no_content(monkeypatch: pytest.MonkeyPatch) -> None:
    exporter, tracers = InMemorySpanExporter(), TracerProvider()
    tracers.add_span_processor(SimpleSpanProcessor(exporter))
    trace.set_tracer_provider(tracers)
    monkeypatch.setitem(ANSWERS["/chat/completions"], "model", MODEL)

    async def ask(url: str) -> None:
        async with hexr_llm(groq.AsyncGroq(api_key=KEY, base_url=url)) as client:
            await client.chat.completions.create(**CHAT)
            assert len([chunk async for chunk in await client.chat.completions.create(**CHAT, stream=True)]) == 2

    with provider() as server, hexr_llm(groq.Groq(api_key=KEY, base_url=server.url)) as client:
        server.events = [{**chunk, "model": MODEL} for chunk in OPENAI_CHUNKS]
        server.events[-1]["x_groq"] = {"usage": OPENAI_USAGE["usage"]}
        assert client.chat.completions.create(**CHAT).choices[0].message.content == "All is well."
        with client.chat.completions.create(**CHAT, stream=True) as stream:
            assert isinstance(stream, groq.Stream) and len(list(stream)) == 2
        asyncio.run(ask(server.url))
        assert client.chat.completions.with_raw_response.create(**CHAT).parse().model == MODEL
        server.status = 401
        with pytest.raises(groq.AuthenticationError, match=KEY):
            client.chat.completions.create(**CHAT)

    spans = exporter.get_finished_spans()
    assert [(span.name, span.parent) for span in spans] == [(f"chat {MODEL}", None)] * 6
    assert [span.attributes["operation.cost"] for span in spans[:4]] == [pytest.approx(11 * 0.05e-6 + 4 * 0.08e-6)] * 4
    assert "AuthenticationError" in spans[-1].attributes["error.type"]
    assert not [word for word in (KEY, "Confidential", "well") for span in spans if word in span.to_json()]
