"""What an error may repeat of a client library's exception: names, but no message, which may quote the key or the prompt."""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Any


def code(err: Exception, client: Any) -> str:
    """The provider's name for its error, such as insufficient_quota, or empty."""
    return _word(err, client, ("code", "type"), r"[A-Za-z0-9_.]{1,64}")


def refused_parameter(err: Exception, client: Any, options: Collection[str]) -> str:
    """The part of an error's text that names the parameter which the provider refused, or empty."""
    name = _word(err, client, ("param",), r"[A-Za-z0-9_.\[\]]{1,64}")
    if not name:
        return ""
    text = f"; it refused the parameter {name}"
    if name == "reasoning_effort" and "tools" in options:  # OpenAI blames this one even if the request lacks it
        text += " in a call with tools: newer models need hexr_llm(client) and the Responses API for tools"
    return text


def refused_argument(err: TypeError, options: Collection[str]) -> str:
    """The part of an error's text that names the option which the client library refused, or empty."""
    return next((f": {name}" for name in options if f"argument '{name}'" in str(err)), "")


def _word(err: Any, client: Any, fields: tuple[str, ...], pattern: str) -> str:
    """The first of these fields that the provider's error has. Empty unless it matches the pattern, and is not the key."""
    try:
        said, key = err.body.get("error", err.body), client.api_key or client.auth_token
        word = next((str(said[name]) for name in fields if said.get(name)), "")
    except AttributeError:
        return ""
    return word if re.fullmatch(pattern, word) and str(key)[-8:] not in word else ""
