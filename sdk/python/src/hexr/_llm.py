"""What hexr_llm asks a provider, and what it reads out of the answer, without any I/O."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import urlsplit

from ._api import error
from ._cloud.role import CloudToken
from ._llm_http import on_this_machine
from ._placeholders import any_role_has, placeholder, variable
from ._spiffe import Declared
from ._startup import ENVIRONMENT, changed
from .errors import HexrError, InvalidRequestError, ProviderError

Prompt = str | Sequence[Mapping[str, Any]]  # a text, or messages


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

    def __str__(self) -> str:
        return self.text


class OpenAI:
    """How the client library of OpenAI is used."""

    name, secret = "openai", "OPENAI_API_KEY"
    own_url = "https://api.openai.com/v1"
    base_url = ENVIRONMENT.get("OPENAI_BASE_URL") or own_url

    def send(self, client: Any, system: str | None, messages: list[Any], options: dict[str, Any]) -> Any:
        if system is not None:
            messages = [{"role": "system", "content": system}, *messages]
        if options.get("stream"):
            options.setdefault("stream_options", {"include_usage": True})  # else no span knows the tokens
        return client.chat.completions.create(messages=messages, **options)

    def answer(self, raw: Any) -> Answer:
        choice, usage = raw.choices[0], raw.usage
        given, made = (usage.prompt_tokens, usage.completion_tokens) if usage else (0, 0)
        return Answer(choice.message.content or "", raw.model, raw.id, choice.finish_reason or "", given, made, raw)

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
        return "".join(choice.delta.content or "" for choice in chunk.choices)

    def completes(self, chunk: Any) -> bool:
        """Whether that part of a stream says that the answer is whole."""
        return any(choice.finish_reason for choice in chunk.choices)


class Anthropic:
    """How the client library of Anthropic is used."""

    name, secret = "anthropic", "ANTHROPIC_API_KEY"
    own_url = "https://api.anthropic.com"
    base_url = ENVIRONMENT.get("ANTHROPIC_BASE_URL") or own_url

    def send(self, client: Any, system: str | None, messages: list[Any], options: dict[str, Any]) -> Any:
        if system is not None:
            options["system"] = system
        options.setdefault("max_tokens", 1024)
        return client.messages.create(messages=messages, **options)

    def answer(self, raw: Any) -> Answer:
        text = "".join(block.text for block in raw.content if block.type == "text")
        return Answer(text, raw.model, raw.id, raw.stop_reason or "", raw.usage.input_tokens, raw.usage.output_tokens, raw)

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


_PROVIDERS: dict[str, OpenAI | Anthropic] = {"openai": OpenAI(), "anthropic": Anthropic()}


@dataclass(frozen=True)
class Question:
    """One call of hexr_llm."""

    provider: OpenAI | Anthropic
    placeholder: str  # in place of the key; or empty: the vault has it
    secret: str
    base_url: str
    timeout: float
    system: str | None = field(repr=False)
    messages: list[Any] = field(repr=False)
    options: dict[str, Any] = field(repr=False)

    def send(self, client: Any) -> Any:
        return self.provider.send(client, self.system, self.messages, dict(self.options))

    def answer(self, raw: Any) -> Answer | ProviderError:
        try:
            return self.provider.answer(raw)
        except (TypeError, AttributeError, LookupError):  # the libraries pass on whatever comes with the status 200
            return self.incomplete()

    def incomplete(self) -> ProviderError:
        text = f"{self.provider.name} returned 200 without a complete model response: try again, and check the base URL"
        return ProviderError(text, status=200, kind="IncompleteAnswer")

    def not_trusted(self, status: int) -> ProviderError:
        name = self.provider.name
        text = f"{name} returned {status} for this role's token: check that it trusts the cluster's issuer and this agent"
        return ProviderError(text, status=status, kind="TokenExchange", path=self.secret)

    def failed(self, err: Exception) -> HexrError:
        """What the provider says stays out: it may quote the key or the prompt. What the broker says is ours."""
        name = self.provider.name
        response = getattr(err, "response", None)
        if self.placeholder and response is not None and "hexr-broker" in response.headers:  # it takes that off a provider's
            return error(response.json()["error"], self.secret)
        if isinstance(err, ImportError):
            return InvalidRequestError(f"the client library is missing: pip install 'hexr[{name}]'")
        if isinstance(err, TypeError):
            return InvalidRequestError("the client library does not accept these arguments")
        kind, status = type(err).__qualname__, getattr(err, "status_code", 0)
        request_id = str(getattr(err, "request_id", "") or "")
        ignored = "".join(f"; {variable} changed after hexr was imported, and is not used" for variable in changed())
        return ProviderError(
            f"{name} {f'returned {status}' if status else 'did not respond'} ({kind}){ignored}",
            status=status,
            kind=kind,
            request_id=request_id if re.fullmatch(r"[A-Za-z0-9_-]{1,64}", request_id) else "",
        )


def _route(provider: OpenAI | Anthropic, secret: str | None, declared: Declared | None) -> tuple[str, str]:
    """The base URL for that key, and its placeholder if it has one. A plain key goes past the broker, which takes none."""
    text = placeholder(secret, declared) if secret else variable(provider.secret, declared)
    is_broker = any_role_has(provider.secret) and provider.base_url.endswith(provider.own_url.removeprefix("https:/"))
    return provider.own_url if is_broker and not text else provider.base_url, text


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
) -> Question:
    """InvalidRequestError where that is none, or would send a key in clear."""
    chosen = _PROVIDERS.get(provider or "")
    if chosen is None:
        raise InvalidRequestError(f"provider must be one of {', '.join(_PROVIDERS)}; for others, use hexr_llm(client)")
    if not model or not prompt:
        raise InvalidRequestError("hexr_llm needs a model and a prompt")
    elsewhere = base_url if base_url and base_url.rstrip("/") != chosen.base_url.rstrip("/") else ""
    url, stand_in = (elsewhere, "") if elsewhere else _route(chosen, secret, declared)
    parts = urlsplit(url)
    encrypted = parts.scheme == "https" or (parts.scheme == "http" and on_this_machine(parts.hostname or ""))
    if not parts.hostname or parts.username or not encrypted:
        raise InvalidRequestError("the provider's base URL must be https, or http on this machine")
    try:
        messages = [{"role": "user", "content": prompt}] if isinstance(prompt, str) else [dict(m) for m in prompt]
    except (TypeError, ValueError):
        raise InvalidRequestError('prompt must be a str, or messages such as {"role": "user", "content": "Why?"}') from None
    return Question(chosen, stand_in, secret or chosen.secret, url, timeout, system, messages, {"model": model, **options})
