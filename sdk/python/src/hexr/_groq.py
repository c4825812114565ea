"""Spans for the chat completions of Groq's client, made with OpenTelemetry's GenAI utilities. They never have content."""

# pyright: reportMissingTypeStubs=false

from __future__ import annotations

import contextlib
from importlib import import_module
from types import FunctionType
from typing import Any

from opentelemetry.util.genai.handler import TelemetryHandler
from opentelemetry.util.genai.invocation import InferenceInvocation
from opentelemetry.util.genai.stream import AsyncStreamWrapper, SyncStreamWrapper
from wrapt import wrap_function_wrapper

from . import __version__

_groq: Any = import_module("groq")


def instrument() -> None:
    """Traces every client of the process, unless an instrumentation already does."""
    chat: Any = import_module("groq.resources.chat.completions")
    method: object = chat.Completions.create
    if type(method) is not FunctionType:  # a wrapper passes isinstance
        return
    handler = TelemetryHandler(instrumentation_scope_name="hexr", instrumentation_scope_version=__version__)

    def start(resource: Any, options: dict[str, Any]) -> InferenceInvocation:
        url = resource._client.base_url
        return handler.inference("groq", request_model=options.get("model"), server_address=url.host, server_port=url.port)

    def create(wrapped: Any, resource: Any, args: Any, options: dict[str, Any]) -> Any:
        call = start(resource, options)
        try:
            return _observed(call, wrapped(*args, **options))
        except BaseException as err:
            call.fail(err)
            raise

    async def create_async(wrapped: Any, resource: Any, args: Any, options: dict[str, Any]) -> Any:
        call = start(resource, options)
        try:
            return _observed(call, await wrapped(*args, **options))
        except BaseException as err:
            call.fail(err)
            raise

    wrap_function_wrapper(chat, "Completions.create", create)
    wrap_function_wrapper(chat, "AsyncCompletions.create", create_async)


def _observed(call: InferenceInvocation, result: Any) -> Any:
    if isinstance(result, (_groq.Stream, _groq.AsyncStream)):
        call.suspend()
        return (_Stream if isinstance(result, _groq.Stream) else _AsyncStream)(result, call)
    _record(call, result)
    call.stop()
    return result


def _record(call: InferenceInvocation, part: Any) -> None:
    """Reads a completion or a chunk. A raw or malformed response lacks their fields."""
    with contextlib.suppress(AttributeError, TypeError):
        call.response_id, call.response_model_name = part.id, part.model
        call.finish_reasons = [each.finish_reason for each in part.choices if each.finish_reason] or call.finish_reasons
        usage = part.usage or part.x_groq.usage  # only a stream's last chunk has it
        call.input_tokens, call.output_tokens = usage.prompt_tokens, usage.completion_tokens
        call.cache_read_input_tokens = usage.prompt_tokens_details.cached_tokens


class _Hooks:
    _self_invocation: Any

    def _process_chunk(self, chunk: Any) -> None:
        _record(self._self_invocation, chunk)

    def _on_stream_end(self) -> None:
        self._self_invocation.stop()

    def _on_stream_error(self, error: BaseException) -> None:
        self._self_invocation.fail(error)


class _Stream(_Hooks, SyncStreamWrapper[Any]):
    pass


class _AsyncStream(_Hooks, AsyncStreamWrapper[Any]):
    pass
