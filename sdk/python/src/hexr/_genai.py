"""Spans of calls to models. OpenTelemetry's instrumentation and the client libraries make them; this adds
who called and what it cost, and takes out what a provider's error says, which may quote the prompt or the key."""

from __future__ import annotations

import functools
import logging
from collections.abc import Generator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from importlib import import_module
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any

from . import _context, _fork, _identity, _loaded, _span_urls, _telemetry, _threads
from ._extras import explain_import
from .errors import InvalidRequestError

if TYPE_CHECKING:
    from opentelemetry.sdk.trace import Span

_observed: list[Any] = []  # tracer providers
_service = ContextVar("hexr_service", default="")


class _Setup:
    """Lets one thread instrument the libraries. Two would wrap them twice, and every call would count double."""

    def __init__(self) -> None:
        self.provider: object = None  # the last tracer provider that it was tried for
        self.lock = _threads.Lock()
        _fork.register(self)

    def forked(self) -> None:
        self.lock = _threads.Lock()


_setup = _Setup()


def has_new_provider() -> bool:
    """Whether observe has work to do."""
    return _tracer_provider() is not _setup.provider


def observe(*, required: bool = False) -> None:
    """From now on every call to a model in this process is a span, if the program records any. required: an error
    where the packages for that are missing."""
    _fork.notice()
    with _setup.lock:
        provider = _tracer_provider()
        _span_urls.protect()
        _observe(required)
        _setup.provider = provider


def _tracer_provider() -> object:
    trace = _telemetry.api()
    return trace.get_tracer_provider() if trace else None


def _observe(required: bool) -> None:
    try:
        from opentelemetry import trace

        provider: Any = trace.get_tracer_provider()
        if provider in _observed or not hasattr(provider, "add_span_processor"):
            return
        import genai_prices

        _instrument()
    except ImportError as err:
        if required:
            raise InvalidRequestError(explain_import(err, "otel", "tracing model calls needs extra packages")) from None
        return
    _observed.append(provider)
    provider.add_span_processor(_Annotator(genai_prices))


def check_anthropic() -> None:
    """Logs one warning if the program records spans, and has imported a version of Anthropic's library that makes none."""
    library = _loaded.module("anthropic") if _observed else None
    if hasattr(library, "Anthropic") and not hasattr(library, "OpenTelemetryOptions"):
        _warn_of_old_anthropic()


@functools.cache
def _warn_of_old_anthropic() -> None:
    logging.getLogger("hexr").warning(  # warnings.warn would raise under -W error
        "this version of the anthropic library makes no spans for its model calls: pip install 'anthropic>=1.14,<3'"
    )


def _instrument() -> None:
    """Instruments the client libraries that are installed. Anthropic's makes its own spans."""
    if _installed("openai"):
        instrumentor = import_module("opentelemetry.instrumentation.genai.openai").OpenAIInstrumentor()
        if not instrumentor.is_instrumented_by_opentelemetry:
            instrumentor.instrument()
    if _installed("groq"):
        from . import _groq

        _groq.instrument()


def _installed(package: str) -> bool:
    """A program's own groq.py, or a plain directory of that name, does not count."""
    spec = find_spec(package)
    return bool(spec and spec.origin and spec.submodule_search_locations)


@contextmanager
def calling(host: str) -> Generator[None]:
    """Names the service behind the broker, if any, for a span whose client sees only a loopback address."""
    token = _service.set(host)
    try:
        yield
    finally:
        _service.reset(token)


class _Annotator:
    """A span processor of OpenTelemetry's SDK."""

    def __init__(self, prices: Any) -> None:
        self._prices = prices  # the package genai_prices

    def on_start(self, span: Span, parent_context: object = None) -> None:
        me = _identity.known(_context.declare())
        if me is not None and me.agent and "gen_ai.operation.name" in (span.attributes or {}):
            span.set_attributes({"gen_ai.agent.name": me.agent, "hexr.tenant": me.tenant, "hexr.role": me.role})
        if host := _service.get():
            span.set_attribute("hexr.service", host)

    def _on_ending(self, span: Span) -> None:
        from opentelemetry.trace import SpanKind, Status, StatusCode

        said = span.attributes or {}
        if "gen_ai.operation.name" not in said:
            return
        if span.status.description:
            span._status = Status(StatusCode.ERROR)  # pyright: ignore[reportPrivateUsage]  # set_status takes none back
        one_call = span.kind is SpanKind.CLIENT and "operation.cost" not in said  # an agent's span has the tokens of many
        cost = self._cost(said) if one_call else None
        if cost is not None:
            span.set_attribute("operation.cost", cost)  # the name that Logfire and Pydantic AI use

    def _cost(self, said: Any) -> float | None:
        """In US dollars; None where the model has no known price."""
        if "gen_ai.usage.input_tokens" not in said:
            return None
        model = said.get("gen_ai.response.model") or said.get("gen_ai.request.model", "")
        try:
            usage = self._prices.Usage(
                input_tokens=said["gen_ai.usage.input_tokens"],
                output_tokens=said.get("gen_ai.usage.output_tokens"),
                cache_read_tokens=said.get("gen_ai.usage.cache_read.input_tokens"),
                cache_write_tokens=said.get("gen_ai.usage.cache_write.input_tokens"),
            )
            if said.get("gen_ai.provider.name") in ("openai", "anthropic"):  # their clients also call DeepSeek and others
                url = f"https://{said.get('hexr.service') or said.get('server.address')}"
                with suppress(LookupError):
                    return float(self._prices.calc_price(usage, model_ref=model, provider_api_url=url).total_price)
            return float(
                self._prices.calc_price(usage, model_ref=model, provider_id=said.get("gen_ai.provider.name")).total_price
            )
        except (LookupError, ValueError):  # no known price, or counts that don't add up: the call itself went well
            return None

    def on_end(self, span: object) -> None:
        """It is done."""

    def shutdown(self) -> None:
        """Nothing is held."""

    def force_flush(self, timeout_millis: int = 0) -> bool:
        return True
