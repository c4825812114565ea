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
    deltas: dict[int, list[Json]] = {}  # by choice
    for chunk in chunks:
        # The chunks of Azure's content filter have an empty id and model, and no delta.
        whole |= {name: value for name, value in _given(chunk).items() if value or name not in whole}
        for part in chunk["choices"]:
            index = part.get("index", 0)
            deltas.setdefault(index, []).append(_given(part.pop("delta", {})))
            choice = choices.setdefault(index, {})
            _extend(choice, {"logprobs": part.pop("logprobs", None)})
            choice |= _given(part)
    for index, choice in choices.items():
        choice.setdefault("message", _chat_message(deltas[index]))
    return whole | {"object": "chat.completion", "choices": [choices[index] for index in sorted(choices)]}


def _chat_message(deltas: list[Json]) -> Json:
    whole: Json = {"role": "assistant"}
    for delta in deltas:
        _extend(whole, delta | {"content": None, "tool_calls": None})
    if contents := [delta["content"] for delta in deltas if "content" in delta]:
        whole["content"] = _content(contents)
    if calls := _tool_calls(call for delta in deltas for call in delta.get("tool_calls", ())):
        whole["tool_calls"] = calls
    return whole


def _content(pieces: list[Any]) -> str | list[Json]:
    """A text, or a list of parts if any piece is one. Mistral mixes both in one stream."""
    if all(isinstance(piece, str) for piece in pieces):
        return "".join(pieces)
    whole: list[Json] = []
    for piece in filter(None, pieces):
        parts: list[Json] = [{"type": "text", "text": piece}] if isinstance(piece, str) else piece
        for part in parts:
            if whole and part["type"] == whole[-1]["type"] and part["type"] in ("text", "thinking"):
                _extend(whole[-1], part)
            else:
                whole.append(part)
    return whole


def _tool_calls(deltas: Iterable[Json]) -> list[Json]:
    calls: list[Json] = []
    latest: dict[object, Json] = {}  # by index, or by id without one
    for delta in deltas:
        index = delta.pop("index", None)
        position = delta.get("id") if index is None else index
        if position not in latest or _starts_another(latest[position], delta):
            latest[position] = {}
            calls.append(latest[position])
        _extend(latest[position], delta)
    return [{"type": "function"} | call for call in calls]


def _starts_another(call: Json, delta: Json) -> bool:
    """Whether delta is a new call with the same index. Gemini gives all calls the index 0, and sometimes the same id."""
    old, new = call.get("function", {}), delta.get("function", {})
    if not old.get("name") or not new.get("name"):
        return False
    has_own_arguments = new.get("arguments", "").startswith("{") and _is_json(old.get("arguments", ""))
    is_other_function = new["name"] != old["name"] and delta.get("id") is not None
    return bool(has_own_arguments or is_other_function)


def _is_json(text: str) -> bool:
    try:
        json.loads(text)
    except ValueError:
        return False
    return True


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
