"""OpenTelemetry, where the program has it. Spans hold no value, path or message of an error."""

from __future__ import annotations

import os
from collections.abc import Mapping
from contextlib import suppress
from importlib import import_module
from typing import TYPE_CHECKING, Any

from . import __version__, _loaded, _span_urls

if TYPE_CHECKING:
    from opentelemetry.trace import Span

    Attributes = Mapping[str, str | int | float | bool | tuple[str, ...]]


def traceparent() -> str:
    """The W3C header of the current span: the audit row then names its trace."""
    trace = _loaded.module("opentelemetry.trace")  # not loaded: there is no span
    if trace is None:
        return ""
    context = trace.get_current_span().get_span_context()
    if not context.is_valid:
        return ""
    return f"00-{context.trace_id:032x}-{context.span_id:016x}-{context.trace_flags:02x}"


def api() -> Any:
    """The module opentelemetry.trace, or None if the program cannot have a tracer provider."""
    if "OTEL_PYTHON_TRACER_PROVIDER" in os.environ:
        with suppress(ImportError):
            return import_module("opentelemetry.trace")
    return _loaded.module("opentelemetry.trace")


def start(name: str, attributes: Attributes) -> Span | None:
    """A span that its user ends; None without OpenTelemetry."""
    trace = api()
    if trace is None:
        return None
    _span_urls.protect()
    span: Span = trace.get_tracer("hexr", __version__).start_span(name, attributes=dict(attributes))
    return span


def fail(span: Span | None, kind: str) -> None:
    """Marks the span as failed, by the kind of the error alone: messages and tracebacks
    may hold anything."""
    if span is not None:
        from opentelemetry.trace import StatusCode

        span.set_attribute("error.type", kind)
        span.set_status(StatusCode.ERROR)


class Active:
    """Makes a span the current one, which its user ends. When it is entered again, it goes on with the span that was
    current when it was left: a generator may have begun one of its own."""

    def __init__(self, span: Span | None) -> None:
        self._span = span
        self._inside: Any = None  # OpenTelemetry's context

    def __enter__(self) -> None:
        if self._span is not None:
            from opentelemetry import context, trace

            self._token = context.attach(self._inside or trace.set_span_in_context(self._span))

    def __exit__(self, *_: object) -> None:
        if self._span is not None:
            from opentelemetry import context

            self._inside = context.get_current()
            context.detach(self._token)
