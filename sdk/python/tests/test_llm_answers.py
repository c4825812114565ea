"""Tool calls and error codes of hexr_llm, with the real client libraries."""

from __future__ import annotations

import asyncio
import inspect
import socket
from collections.abc import Iterator
from copy import deepcopy
from dataclasses import replace
from importlib import import_module
from typing import Any
from unittest.mock import Mock

import pytest

from hexr import AsyncVaultClient, InvalidRequestError, ProviderError, VaultClient, async_hexr_llm, hexr_llm
from hexr._llm import Answer
from hexr._llm_chunks import completion

from .conftest import PROVIDERS
from .fakes import ANTHROPIC_EVENTS, OPENAI_CHUNKS, OPENAI_USAGE, Provider, provider

KEY = "gsk_sentinel93b1"
CALLS = [("a", "search", '{"text": "Raft"}'), ("b", "now", "{}")]
FUNCTIONS = [{"id": id, "type": "function", "function": {"name": name, "arguments": text}} for id, name, text in CALLS]


def chunks(*calls: dict[str, Any]) -> list[dict[str, Any]]:
    deltas = [{"delta": {"role": "assistant", "tool_calls": [call]}} for call in calls]
    choices = [*deltas, {"delta": {}, "finish_reason": "tool_calls"}]
    return [*({**OPENAI_CHUNKS[0], "choices": [{"index": 0, **choice}]} for choice in choices), OPENAI_USAGE]


def events(*arguments: str) -> list[dict[str, Any]]:
    thoughts = [{"type": "thinking_delta", "thinking": "Hm"}, {"type": "signature_delta", "signature": "s"}]
    pieces = [{"type": "input_json_delta", "partial_json": text} for text in arguments]
    blocks = [
        ({"type": "thinking", "thinking": "", "signature": ""}, thoughts),
        ({"type": "tool_use", "id": "a", "name": "search", "input": {}}, pieces),
        ({"type": "tool_use", "id": "b", "name": "now", "input": {}}, []),
    ]
    made = ANTHROPIC_EVENTS[:1]
    for index, (block, deltas) in enumerate(blocks):
        made.append({"type": "content_block_start", "index": index, "content_block": block})
        made += [{"type": "content_block_delta", "index": index, "delta": delta} for delta in deltas]
        made.append({"type": "content_block_stop", "index": index})
    return made + ANTHROPIC_EVENTS[-2:]


INTERLEAVED = chunks(
    {"index": 0, **FUNCTIONS[0], "function": {"name": "search", "arguments": '{"text'}},
    {"index": 1, **FUNCTIONS[1]},
    {"index": 0, "function": {"arguments": '": "Raft"}'}},
)


@pytest.fixture
def server(vault: VaultClient) -> Iterator[Provider]:
    vault.put("K", KEY)
    with provider() as running:
        yield running


def asking(server: Provider, name: str, **more: Any) -> Any:
    return {"provider": name, "model": "m", "prompt": "Hi", "secret": "K", "base_url": server.url, **more}


@pytest.mark.parametrize(
    ("name", "sent"),
    [("openai", INTERLEAVED), pytest.param("anthropic", events('{"text', '": "Raft"}'), marks=pytest.mark.long)],
)
def test_streamed_tool_calls_go_into_the_next_prompt(server: Provider, name: str, sent: list[Any]) -> None:
    server.events = sent
    stream = hexr_llm(**asking(server, name, stream=True, tools=[]))
    assert list(stream) == []
    answer = stream.answer
    assert [(call.id, call.name, call.arguments) for call in answer.tool_calls] == CALLS

    said = answer.raw.choices[0].message if name == "openai" else {"role": "assistant", "content": answer.raw.content}
    hexr_llm(**asking(server, name, prompt=[said]))
    (message,) = server.requests[1].body["messages"]
    if name == "openai":
        assert (message["role"], message["tool_calls"]) == ("assistant", FUNCTIONS)
    else:
        assert message["content"][:2] == [
            {"type": "thinking", "thinking": "Hm", "signature": "s"},
            {"type": "tool_use", "id": "a", "name": "search", "input": {"text": "Raft"}},
        ]

    async def main() -> None:
        async with AsyncVaultClient() as vault:
            stream = await async_hexr_llm(**asking(server, name, stream=True, tools=[], vault=vault))
            assert [piece async for piece in stream] == []
            assert stream.answer == answer

    asyncio.run(main())


def test_tool_calls_without_an_index() -> None:
    assert completion(deepcopy(chunks(*FUNCTIONS)))["choices"][0]["message"]["tool_calls"] == FUNCTIONS


@pytest.mark.parametrize("name", PROVIDERS)
def test_only_a_whole_stream_has_an_answer(server: Provider, name: str) -> None:
    whole, left = (hexr_llm(**asking(server, name, stream=True, tools=[])) for _ in range(2))
    assert "".join(whole) == whole.answer.text
    assert whole.answer == hexr_llm(**asking(server, name))
    next(left)
    left.close()
    with pytest.raises(InvalidRequestError, match="to its end"):
        _ = left.answer


def test_a_stream_without_tools_is_a_generator(server: Provider) -> None:
    stream = hexr_llm(**asking(server, "openai", stream=True))
    assert inspect.isgenerator(stream)
    assert "".join(stream) == hexr_llm(**asking(server, "openai")).text


@pytest.mark.long
def test_half_a_tool_input_is_an_error(server: Provider) -> None:
    server.events = events('{"text')
    stream = hexr_llm(**asking(server, "anthropic", stream=True, tools=[]))
    assert list(stream) == []
    with pytest.raises(ProviderError, match="max_tokens"):
        _ = stream.answer


@pytest.mark.parametrize(
    ("name", "error", "code"),
    [
        ("openai", {"code": "insufficient_quota"}, "insufficient_quota"),
        ("openai", {"code": 1113}, "1113"),
        pytest.param("anthropic", {"type": "billing_error"}, "billing_error", marks=pytest.mark.long),
        ("openai", {"code": "words of the prompt"}, ""),
        ("openai", {"code": f"bad_{KEY}"}, ""),
        pytest.param("anthropic", {"type": KEY}, "", marks=pytest.mark.long),
    ],
)
def test_an_error_has_the_providers_code(server: Provider, name: str, error: dict[str, Any], code: str) -> None:
    server.status, server.error = 400, error
    with pytest.raises(ProviderError, match=code or r"\)$") as refused:
        hexr_llm(**asking(server, name))
    server.status, server.events = 200, [{"type": "error", "error": error}]
    with pytest.raises(ProviderError) as interrupted:
        list(hexr_llm(**asking(server, name, stream=True)))
    assert refused.value.code == interrupted.value.code == code


@pytest.mark.parametrize(
    ("param", "options", "ending"),
    [
        ("max_tokens", {"max_tokens": 9}, "; it refused the parameter max_tokens"),
        ("tools[0].function", {"tools": []}, "; it refused the parameter tools[0].function"),
        ("reasoning_effort", {"reasoning_effort": "low"}, "; it refused the parameter reasoning_effort"),
        ("reasoning_effort", {"tools": []}, "hexr_llm(client) and the Responses API for tools"),
        ("words of the prompt", {}, ": invalid"),
        (KEY, {}, ": invalid"),
        (None, {}, ": invalid"),
    ],
)
def test_an_error_names_the_refused_parameter(server: Provider, param: str | None, options: Any, ending: str) -> None:
    server.status, server.error = 400, {"param": param}
    with pytest.raises(ProviderError) as refused:
        hexr_llm(**asking(server, "openai", **options))
    assert str(refused.value).endswith(ending)
    assert "Incorrect" not in str(refused.value)
    assert len(server.requests) == 1


@pytest.mark.parametrize("name", PROVIDERS)
def test_an_error_names_the_argument_that_the_library_lacks(server: Provider, name: str) -> None:
    with pytest.raises(InvalidRequestError, match="these arguments: max_token$") as refused:
        hexr_llm(**asking(server, name, max_tokens=9, max_token=KEY))
    assert refused.value.__context__ is None


def streamed(server: Provider, sent: list[Any]) -> tuple[list[str], Answer]:
    server.events = sent
    stream = hexr_llm(**asking(server, "openai", stream=True, tools=[]))
    return list(stream), stream.answer


@pytest.mark.parametrize(
    ("sent", "calls"),
    [
        pytest.param(CALLS, CALLS, id="whole calls"),
        pytest.param([("", "f", "{}")] * 2, [("", "f", "{}")] * 2, id="empty ids"),
        pytest.param(
            [("a", "f", ""), ("b", "g", "{"), (None, None, "}")], [("a", "f", "{}"), ("b", "g", "{}")], id="pieces"
        ),
        pytest.param([(None, "f", ""), ("b", "f", "{}"), ("c", "f", "")], [("b", "f", "{}")], id="late id"),
        pytest.param([("a", "f", text) for text in ("", '{"x":', "{}}", "")], [("a", "f", '{"x":{}}')], id="repeated name"),
        pytest.param([("a", "f", ""), ("b", None, "{"), ("c", "f", "}")], [("a", "f", "{}")], id="changing ids"),
    ],
)
def test_tool_calls_that_share_an_index(server: Provider, sent: list[Any], calls: list[Any]) -> None:
    deltas = [{"index": 0, "id": id, "function": {"name": name, "arguments": text}} for id, name, text in sent]
    _, answer = streamed(server, chunks(*deltas))
    assert [(call.id, call.name, call.arguments) for call in answer.tool_calls] == calls


@pytest.mark.parametrize("verdict", [None, "content_filter"])
def test_azures_filter_sends_chunks_without_a_delta(server: Provider, verdict: str | None) -> None:
    blank = {"id": "", "object": "", "created": 0, "model": "", "choices": [], "usage": None}
    annotation = blank | {"choices": [{"index": 0, "finish_reason": verdict, "content_filter_results": {}}]}
    pieces, answer = streamed(server, [blank, *OPENAI_CHUNKS, OPENAI_USAGE, annotation])
    assert pieces == ["All is", " well."]
    assert answer == replace(hexr_llm(**asking(server, "openai")), finish_reason=verdict or "stop")


def test_mistrals_content_is_a_list(server: Provider) -> None:
    def text(words: str) -> dict[str, Any]:
        return {"type": "text", "text": words}

    def thinking(*thoughts: str) -> dict[str, Any]:
        return {"type": "thinking", "thinking": [text(thought) for thought in thoughts]}

    content = [thinking("H", "m"), text("All is well.")]
    server.fields = {
        "choices": [{"index": 0, "finish_reason": "stop", "message": {"role": "assistant", "content": content}}]
    }
    whole = hexr_llm(**asking(server, "openai"))
    assert whole.text == "All is well."

    contents = ["", [thinking("H")], [thinking("m"), text("All is")]]
    sent = [OPENAI_CHUNKS[0] | {"choices": [{"index": 0, "delta": {"content": each}}]} for each in contents]
    pieces, answer = streamed(server, [*sent, OPENAI_CHUNKS[1], OPENAI_USAGE])
    assert (pieces, answer) == (["All is", " well."], whole)
    hexr_llm(**asking(server, "openai", prompt=[answer.raw.choices[0].message]))
    assert server.requests[-1].body["messages"][0]["content"] == content


def test_an_unreadable_stream_is_not_blamed_on_the_arguments(server: Provider) -> None:
    with pytest.raises(ProviderError, match="without stream=True"):
        streamed(server, [OPENAI_CHUNKS[0] | {"choices": 1}])


@pytest.mark.parametrize("name", PROVIDERS)
def test_the_timeout_is_the_librarys_own(server: Provider, name: str) -> None:
    hexr_llm(**asking(server, name))
    assert float(server.requests[0].headers["x-stainless-read-timeout"]) == import_module(name).DEFAULT_TIMEOUT.read


@pytest.mark.parametrize("name", PROVIDERS)
def test_connecting_has_a_short_timeout(server: Provider, name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """httpcore and httpcore2 connect in different ways, but both give a new socket the timeout for connecting."""
    settimeout = Mock(wraps=socket.socket.settimeout)
    monkeypatch.setattr(socket.socket, "settimeout", lambda sock, seconds: settimeout(sock, seconds))
    hexr_llm(**asking(server, name))
    assert settimeout.call_args_list[0].args[1] == 10
