"""What hexr_llm asks a provider, and what it reads out of the answer, without any I/O."""

from __future__ import annotations

import json
import logging
import math
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from importlib import import_module
from typing import Any

from . import _descriptors, _llm_chunks, _llm_errors
from ._api import error
from ._cloud.role import CloudToken
from ._extras import explain_import
from ._llm_route import Endpoints
from ._roles.placeholders import placeholder, variable
from ._spiffe import Declared
from ._startup import changed
from .errors import HexrError, InvalidRequestError, ProviderError

_log = logging.getLogger("hexr")  # warnings.warn would raise under -W error

Prompt = str | Sequence[Mapping[str, Any]]  # a text, or messages

# Anthropic's API requires max_tokens, and counts the model's thinking against it.
_MAX_TOKENS = 21_333  # the most that its library allows without streaming: ten minutes at 128,000 tokens an hour
_FALLBACK_MAX_TOKENS = 1024  # every model accepts this
_CUT_OFF = {"max_tokens": "raise max_tokens", "model_context_window_exceeded": "shorten the prompt"}  # with the remedy
_REFUSALS = (400, 402, 413, 422)  # the statuses that may mean that max_tokens is too high


@dataclass(frozen=True)
class ToolCall:
    """A model's request to run a tool. ``arguments`` is the JSON text that it wrote: validate it before use."""

    id: str
    name: str
    arguments: str


@dataclass(frozen=True)
class Answer:
    """What a model said. ``raw`` is the client library's own response."""

    text: str
    model: str
    id: str
    finish_reason: str
    input_tokens: int
    output_tokens: int
    raw: Any = field(repr=False, compare=False)
    tool_calls: tuple[ToolCall, ...] = ()

    def __str__(self) -> str:
        return self.text


class OpenAI:
    """How the client library of OpenAI is used."""

    name, secret = "openai", "OPENAI_API_KEY"
    endpoints = Endpoints(
        own="https://api.openai.com/v1",
        variable="OPENAI_BASE_URL",
        other_variable="OPENAI_API_BASE",
        regional=r"(?i)https://[a-z]{2}\.api\.openai\.com(:443)?/v1/?",
    )

    def send(self, client: Any, system: str | None, messages: list[Any], options: dict[str, Any]) -> Any:
        if system is not None:
            messages = [{"role": "system", "content": system}, *messages]
        if options.get("stream"):
            options.setdefault("stream_options", {"include_usage": True})  # else no span knows the tokens
        return client.chat.completions.create(messages=messages, **options)

    def answer(self, raw: Any) -> Answer:
        choice, usage = raw.choices[0], raw.usage
        given, made = (usage.prompt_tokens, usage.completion_tokens) if usage else (0, 0)
        functions = [call for call in choice.message.tool_calls or () if getattr(call, "function", None)]
        calls = tuple(ToolCall(call.id, call.function.name, call.function.arguments or "{}") for call in functions)
        return Answer(_text(choice.message.content), raw.model, raw.id, choice.finish_reason or "", given, made, raw, calls)

    def join(self, chunks: Iterable[Any]) -> Any:
        """The library's response for the chunks of a whole stream."""
        return import_module("openai.types.chat").ChatCompletion.construct(**_llm_chunks.completion(chunks))

    def exchange(self, token: CloudToken, base_url: str) -> tuple[str, dict[str, str]]:
        """Where the client library would exchange the token, and what it would send."""
        return "https://auth.openai.com/oauth/token", {
            "grant_type": "urn:ietf:params:oauth:grant-type:token-exchange",
            "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
            "subject_token": token.token,
            **token.settings,
        }

    def access(self, token: str) -> dict[str, str]:
        """How the client library is given what came back."""
        return {"api_key": token}

    def piece(self, chunk: Any) -> str:
        """The text that a part of a stream adds."""
        return "".join(_text(choice.delta.content) for choice in chunk.choices if choice.delta)

    def completes(self, chunk: Any) -> bool:
        """Whether that part of a stream says that the answer is whole."""
        return any(choice.finish_reason for choice in chunk.choices)

    def stop_reason(self, chunk: Any) -> str:
        """Why the model stopped, if that part of a stream tells."""
        if any(getattr(choice.delta, "refusal", None) for choice in chunk.choices):
            return "refusal"
        return next((choice.finish_reason for choice in chunk.choices if choice.finish_reason), "")


class Anthropic:
    """How the client library of Anthropic is used."""

    name, secret = "anthropic", "ANTHROPIC_API_KEY"
    endpoints = Endpoints(own="https://api.anthropic.com", variable="ANTHROPIC_BASE_URL")

    def send(self, client: Any, system: str | None, messages: list[Any], options: dict[str, Any]) -> Any:
        if system is not None:
            options["system"] = system
        slow_models = getattr(import_module("anthropic._constants"), "MODEL_NONSTREAMING_TOKENS", {})
        options.setdefault("max_tokens", slow_models.get(options["model"], _MAX_TOKENS))
        return client.messages.create(messages=messages, **options)

    def answer(self, raw: Any) -> Answer:
        text = "".join(block.text for block in raw.content if block.type == "text")
        calls = tuple(ToolCall(use.id, use.name, json.dumps(use.input)) for use in raw.content if use.type == "tool_use")
        given, made = raw.usage.input_tokens, raw.usage.output_tokens
        return Answer(text, raw.model, raw.id, raw.stop_reason or "", given, made, raw, calls)

    def join(self, chunks: Iterable[Any]) -> Any:
        return import_module("anthropic.types").Message.construct(**_llm_chunks.message(chunks))

    def exchange(self, token: CloudToken, base_url: str) -> tuple[str, dict[str, str]]:
        return f"{base_url.rstrip('/')}/v1/oauth/token", {
            "grant_type": "urn:ietf:params:oauth:grant-type:jwt-bearer",
            "assertion": token.token,
            **token.settings,
        }

    def access(self, token: str) -> dict[str, str]:
        return {"auth_token": token}

    def piece(self, event: Any) -> str:
        return getattr(event.delta, "text", "") if event.type == "content_block_delta" else ""

    def completes(self, event: Any) -> bool:
        return bool(event.type == "message_stop")

    def stop_reason(self, event: Any) -> str:
        return (event.delta.stop_reason or "") if event.type == "message_delta" else ""


_PROVIDERS: dict[str, OpenAI | Anthropic] = {"openai": OpenAI(), "anthropic": Anthropic()}


@dataclass(frozen=True)
class Question:
    """One call of hexr_llm."""

    provider: OpenAI | Anthropic
    placeholder: str = field(repr=False)  # in place of the key; or empty: the vault has it
    secret: str
    base_url: str = field(repr=False)  # one that leads to the broker has a password in its path
    timeout: float
    system: str | None = field(repr=False)
    messages: list[Any] = field(repr=False)
    options: dict[str, Any] = field(repr=False)
    refused_with: int = 0  # in a second attempt, the status of the first

    @property
    def has_default_limit(self) -> bool:
        """Whether hexr chooses max_tokens, and not the caller or the provider."""
        given = {*self.options, *(self.options.get("extra_body") or ())}
        return isinstance(self.provider, Anthropic) and "max_tokens" not in given

    def send(self, client: Any) -> Any:
        overrides = {"max_tokens": _FALLBACK_MAX_TOKENS} if self.refused_with else {}
        return self.provider.send(client, self.system, self.messages, self.options | overrides)

    def fallback(self, err: Exception) -> Question | None:
        """The question for a second attempt, if the provider may have refused the default limit. That can exceed an older
        model's maximum, or what the prompt leaves of the context. No error code tells these from other refusals."""
        status = getattr(err, "status_code", 0)
        return replace(self, refused_with=status) if status in _REFUSALS and self.has_default_limit else None

    def warn_if_cut(self, stop_reason: str) -> None:
        """Reports an answer or a tool call that did not fit into a second attempt."""
        if self.refused_with and stop_reason in _CUT_OFF:
            _log.warning(
                "the model's answer is cut off: %s returned %d, so hexr_llm asked again for at most %d tokens; "
                "pass max_tokens, and check the account's credit",
                self.provider.name,
                self.refused_with,
                _FALLBACK_MAX_TOKENS,
            )

    def exhausted(self, answer: Answer | ProviderError) -> ProviderError | None:
        """The error for an answer that is empty because the model used up the default limit."""
        if not isinstance(answer, Answer) or answer.text.strip() or answer.tool_calls:
            return None
        if answer.finish_reason not in _CUT_OFF or not self.has_default_limit:
            return None
        text = (
            f"the model was cut off after {answer.output_tokens} tokens without an answer: {_CUT_OFF[answer.finish_reason]}"
        )
        return ProviderError(text, status=200, kind="IncompleteAnswer")

    def answer(self, raw: Any) -> Answer | ProviderError:
        try:
            return self.provider.answer(raw)
        except (TypeError, AttributeError, LookupError):  # the libraries pass on whatever comes with the status 200
            return self.incomplete()

    def join(self, chunks: list[str]) -> Answer | ProviderError:
        """The answer of a whole stream, from its chunks as JSON."""
        try:
            return self.answer(self.provider.join(map(json.loads, chunks)))
        except json.JSONDecodeError:
            text = "the model stopped within a tool call's arguments: raise max_tokens"
            return ProviderError(text, status=200, kind="IncompleteAnswer")
        except (TypeError, AttributeError, LookupError):
            return self.incomplete()

    def incomplete(self) -> ProviderError:
        text = f"{self.provider.name} returned 200 without a complete model response: try again, and check the base URL"
        return ProviderError(text, status=200, kind="IncompleteAnswer")

    def unreadable(self) -> ProviderError:
        text = "the client library or its tracing cannot read this service's stream: call without stream=True"
        return ProviderError(text, status=200, kind="IncompleteAnswer")

    def not_trusted(self, status: int) -> ProviderError:
        name = self.provider.name
        text = f"{name} returned {status} for this role's token: check that it trusts the cluster's issuer and this agent"
        return ProviderError(text, status=status, kind="TokenExchange", path=self.secret)

    def failed(self, err: Exception, client: Any) -> HexrError:
        """What the provider says stays out: it may quote the key or the prompt. What the broker says is ours."""
        name = self.provider.name
        response = getattr(err, "response", None)
        if self.placeholder and response is not None and "hexr-broker" in response.headers:  # it takes that off a provider's
            return error(response.json()["error"], self.secret)
        if isinstance(err, ImportError):
            return InvalidRequestError(explain_import(err, name))
        if isinstance(err, TypeError):
            argument = _llm_errors.refused_argument(err, self.options)
            return InvalidRequestError(f"the client library does not accept these arguments{argument}")
        kind, status = type(err).__qualname__, getattr(err, "status_code", 0)
        if not status and _descriptors.exhausted(err):
            return ProviderError(_descriptors.EXHAUSTED, status=0, kind=kind)
        request_id = str(getattr(err, "request_id", "") or "")
        ignored = "".join(f"; {variable} changed after hexr was imported, and is not used" for variable in changed())
        code, parameter = _llm_errors.code(err, client), _llm_errors.refused_parameter(err, client, self.options)
        silence = "did not respond, or hexrd's broker closed the connection" if self.placeholder else "did not respond"
        outcome = f"returned {status}" if status else "failed" if code else silence
        return ProviderError(
            f"{name} {outcome} ({kind}){f': {code}' if code else ''}{parameter}{ignored}",
            code=code,
            status=status,
            kind=kind,
            request_id=request_id if re.fullmatch(r"[A-Za-z0-9_-]{1,64}", request_id) else "",
        )


def warn_if_refused(stop_reason: str) -> None:
    """Reports why a stream had no text, since its reader sees no finish_reason."""
    if stop_reason in ("refusal", "content_filter"):
        _log.warning("the model refused to answer (%s), so its stream is empty", stop_reason)


def _text(content: str | list[dict[str, Any]] | None) -> str:
    """The text of a chat message. Mistral's content can be a list of parts, which includes the model's thinking."""
    if isinstance(content, list):
        return "".join(part["text"] for part in content if part.get("type") == "text")
    return content or ""


def _repeatable(fields: dict[str, Any]) -> dict[str, Any]:
    """Replaces iterators with lists, since a second attempt would find them empty."""
    return {name: list(value) if hasattr(value, "__next__") else value for name, value in fields.items()}


def question(
    provider: str | None,
    model: str | None,
    prompt: Prompt | None,
    system: str | None,
    secret: str | None,
    base_url: str | None,
    timeout: float,
    options: dict[str, Any],
    declared: Declared | None = None,
    deadline: float = math.inf,
) -> Question:
    """InvalidRequestError where that is none, or would send a key in clear. A late role is awaited until the deadline."""
    chosen = _PROVIDERS.get(provider or "")
    if chosen is None:
        raise InvalidRequestError(f"provider must be one of {', '.join(_PROVIDERS)}; for others, use hexr_llm(client)")
    if not model or not prompt:
        raise InvalidRequestError("hexr_llm needs a model and a prompt")
    try:
        messages = [{"role": "user", "content": prompt}] if isinstance(prompt, str) else [dict(m) for m in prompt]
    except (TypeError, ValueError):
        raise InvalidRequestError('prompt must be a str, or messages such as {"role": "user", "content": "Why?"}') from None
    messages, options = [_repeatable(message) for message in messages], _repeatable(options)
    stand_in = placeholder(secret, declared, deadline) if secret else variable(chosen.secret, declared, deadline)
    secret = secret or chosen.secret
    url = chosen.endpoints.route(base_url, hidden=bool(stand_in), secret=secret)
    if isinstance(url, HexrError):
        raise url
    return Question(chosen, stand_in, secret, url, timeout, system, messages, {"model": model, **options})
