"""The default max_tokens of hexr_llm, with Anthropic's real client library."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from hexr import AsyncVaultClient, ProviderError, VaultClient, async_hexr_llm, hexr_llm

from .fakes import ANTHROPIC_EVENTS, Provider, provider

pytestmark = pytest.mark.long

Ask = Callable[..., str]
THINKING = {"type": "thinking", "thinking": "Hm", "signature": "s"}


@pytest.fixture
def server(vault: VaultClient) -> Iterator[Provider]:
    vault.put("ANTHROPIC_API_KEY", "sk-sentinel-93b1")
    with provider() as running:
        yield running


@pytest.fixture(params=["whole", "stream", "async"])
def ask(server: Provider, request: pytest.FixtureRequest) -> Ask:
    """Calls hexr_llm in one of its forms, and returns the answer's text."""

    async def asynchronously(given: Any) -> str:
        async with AsyncVaultClient() as vault:
            return str(await async_hexr_llm(**given, vault=vault))

    def call(**options: Any) -> str:
        given: Any = {"provider": "anthropic", "model": "m", "prompt": "Hi", "base_url": server.url, **options}
        if request.param == "async":
            return asyncio.run(asynchronously(given))
        return "".join(hexr_llm(**given, stream=True)) if request.param == "stream" else str(hexr_llm(**given))

    return call


def limits(server: Provider) -> list[int]:
    return [request.body["max_tokens"] for request in server.requests]


def stop_after(server: Provider, block: dict[str, Any], reason: str) -> None:
    server.fields = {"content": [block], "stop_reason": reason}
    start, *_, delta, stop = ANTHROPIC_EVENTS
    content = {"type": "content_block_start", "index": 0, "content_block": block}
    server.events = [start, content, delta | {"delta": {"stop_reason": reason}}, stop]


@pytest.mark.filterwarnings("ignore:The model .* is deprecated")
@pytest.mark.parametrize("model", ["claude-opus-5", "claude-opus-4-0"])
def test_the_default_is_the_most_that_the_library_allows(server: Provider, ask: Ask, model: str) -> None:
    import anthropic

    ask(model=model)
    (limit,) = limits(server)
    with anthropic.Anthropic(api_key="k", base_url=server.url) as client:
        client.messages.create(model=model, messages=[], max_tokens=limit)
        with pytest.raises(ValueError, match="Streaming is required"):
            client.messages.create(model=model, messages=[], max_tokens=limit + 1)


def test_a_model_with_a_lower_limit_answers(server: Provider, ask: Ask) -> None:
    server.max_tokens = 4096
    parts = [{"type": "text", "text": "Hi"}]
    tools = [{"name": "now", "input_schema": {"type": "object"}}]
    assert ask(prompt=[{"role": "user", "content": iter(parts)}], tools=iter(tools)) == "All is well."
    first, second = (request.body for request in server.requests)
    assert second == first | {"max_tokens": 1024, "tools": tools}


def test_the_callers_limit_is_never_changed(server: Provider, ask: Ask) -> None:
    assert ask(max_tokens=64_000) == "All is well."
    with pytest.raises(ProviderError, match="returned 400"):
        ask(max_tokens=200_000)
    assert limits(server) == [64_000, 200_000]


@pytest.mark.parametrize(("status", "sent"), [(400, [21_333, 1024]), (401, [21_333])])
def test_other_refusals_are_raised(server: Provider, ask: Ask, status: int, sent: list[int]) -> None:
    server.status = status
    with pytest.raises(ProviderError) as refused:
        ask()
    assert (refused.value.status, refused.value.__context__, limits(server)) == (status, None, sent)


def test_thinking_that_uses_up_the_default_is_an_error(server: Provider, ask: Ask) -> None:
    stop_after(server, THINKING, "max_tokens")
    with pytest.raises(ProviderError, match="without an answer: raise max_tokens"):
        ask()
    assert ask(max_tokens=9) == ask(extra_body={"max_tokens": 9}) == ""
    stop_after(server, THINKING, "model_context_window_exceeded")
    with pytest.raises(ProviderError, match="shorten the prompt"):
        ask()


def test_other_short_answers_are_returned(server: Provider, ask: Ask) -> None:
    server.fields = {"stop_reason": "max_tokens"}
    server.events = [event | {"delta": server.fields} if "usage" in event else event for event in ANTHROPIC_EVENTS]
    assert ask() == "All is well."
    stop_after(server, THINKING, "end_turn")
    assert ask() == ""
    stop_after(server, {"type": "tool_use", "id": "a", "name": "now", "input": {}}, "max_tokens")
    assert ask(tools=[]) == ""


def test_a_failed_retry_raises_the_first_error(server: Provider, ask: Ask) -> None:
    server.max_tokens, server.status = 4096, 403
    with pytest.raises(ProviderError) as refused:
        ask()
    assert (refused.value.status, refused.value.__context__, limits(server)) == (400, None, [21_333, 1024])


@pytest.mark.parametrize(
    "block", [{"type": "text", "text": "All"}, {"type": "tool_use", "id": "a", "name": "now", "input": {}}]
)
def test_only_a_retry_that_is_cut_off_warns(
    server: Provider, ask: Ask, block: dict[str, Any], caplog: pytest.LogCaptureFixture
) -> None:
    for limit, reason, warnings in ((128_000, "max_tokens", 0), (4096, "end_turn", 0), (4096, "max_tokens", 1)):
        server.max_tokens = limit
        stop_after(server, block, reason)
        ask()
        assert caplog.text.count("cut off: anthropic returned 400") == warnings


def test_a_refusal_that_leaves_a_stream_empty_warns(server: Provider, caplog: pytest.LogCaptureFixture) -> None:
    stop_after(server, THINKING, "refusal")
    assert not list(hexr_llm(provider="anthropic", model="m", prompt="Hi", base_url=server.url, stream=True))
    assert "the model refused" in caplog.text
