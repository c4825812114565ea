"""Keeps the keys in the base URLs of `hexrd run` out of spans. Anthropic's client and HTTP instrumentations record whole URLs."""

from __future__ import annotations

import os
import re
from typing import TYPE_CHECKING, Any

from . import _loaded
from ._startup import BROKER_URL

if TYPE_CHECKING:
    from opentelemetry.sdk.trace import Span

_KEYS = "|".join({found[1] for value in os.environ.values() if (found := re.match(BROKER_URL, value))})

_protected: list[object] = []  # tracer providers


def protect() -> None:
    """Redacts the spans that the program's tracer provider ends from now on."""
    trace = _loaded.module("opentelemetry.trace")
    if not _KEYS or trace is None:
        return
    provider = trace.get_tracer_provider()
    if provider in _protected or not hasattr(provider, "add_span_processor"):
        return
    try:
        from opentelemetry.sdk.trace import SpanProcessor
    except ImportError:  # a vendor's own provider
        return

    class Redactor(SpanProcessor):
        def _on_ending(self, span: Span) -> None:
            _redact_span(span)

    _protected.append(provider)
    provider.add_span_processor(Redactor())


def _redact_span(span: Any) -> None:
    if changed := _redacted(span.attributes):
        span.set_attributes(changed)
    # An HTTP error quotes its URL. OpenTelemetry has no public way to change an event or a status.
    for event in span.events:
        if changed := _redacted(event.attributes):
            event._attributes = {**event.attributes, **changed}
    if changed := _redacted({"description": span.status.description}):
        span._status = type(span.status)(span.status.status_code, **changed)


def _redacted(attributes: dict[str, object] | None) -> dict[str, str]:
    """The new values of the attributes that contain a key."""
    return {
        name: re.sub(_KEYS, "REDACTED", value)
        for name, value in (attributes or {}).items()
        if isinstance(value, str) and re.search(_KEYS, value)
    }
