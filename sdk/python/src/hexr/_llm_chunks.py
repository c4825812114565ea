"""Joins the chunks of a model's stream into the response that the same call returns without streaming.

The libraries' accumulators don't serve: Anthropic's is private, and OpenAI's fails on compatible services, which repeat
the role or omit a tool call's index.
"""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import Any, cast

Json = dict[str, Any]

_REPEATED = ("id", "name", "role", "type")  # a chunk repeats these fields, and continues all others


def completion(chunks: Iterable[Json]) -> Json:
    """OpenAI's chat completion."""
    whole: Json = {}
    choices: dict[int, Json] = {}
    calls: dict[tuple[int, object], Json] = {}  # by choice and call
    for chunk in chunks:
        whole |= _given(chunk)
        for part in chunk["choices"]:
            index, delta = part.get("index", 0), part.pop("delta")
            choice = choices.setdefault(index, {"message": {"role": "assistant"}})
            for call in _given(delta).get("tool_calls", ()):
                position = call.pop("index", None)
                _extend(calls.setdefault((index, call.get("id") if position is None else position), {}), call)
            _extend(choice, {"message": delta | {"tool_calls": None}, "logprobs": part.pop("logprobs", None)})
            choice |= _given(part)
    for (index, _), call in calls.items():
        choices[index]["message"].setdefault("tool_calls", []).append({"type": "function"} | call)
    return whole | {"object": "chat.completion", "choices": [choices[index] for index in sorted(choices)]}


def message(events: Iterable[Json]) -> Json:
    """Anthropic's message. Raises ValueError if a tool's input was cut off."""
    whole: Json = {}
    blocks: dict[int, Json] = {}
    for event in events:
        if event["type"] == "message_start":
            whole = event["message"]
        elif event["type"] == "message_delta":
            whole |= _given(event["delta"]) | {"usage": whole["usage"] | _given(event["usage"])}
        elif event["type"] == "content_block_start":
            blocks[event["index"]] = event["content_block"]
        elif event["type"] == "content_block_delta":
            delta = event["delta"]
            cites = delta.pop("type") == "citations_delta"
            _extend(blocks[event["index"]], {"citations": [delta["citation"]]} if cites else delta)
    for block in blocks.values():
        if arguments := block.pop("partial_json", ""):
            block["input"] = json.loads(arguments)
    return whole | {"content": list(blocks.values())}


def _given(fields: Json) -> Json:
    return {name: value for name, value in fields.items() if value is not None}


def _extend(whole: Json, delta: Json) -> None:
    for name, value in _given(delta).items():
        if not whole.get(name):
            whole[name] = value
        elif isinstance(value, dict):
            _extend(whole[name], cast(Json, value))
        elif name not in _REPEATED and isinstance(value, (str, list)):
            whole[name] += value
