"""The clients for one call of hexr_llm. A connection closes with its response, so they need no closing."""

from __future__ import annotations

from typing import Any

from .. import _tasks
from .._llm import Question
from .._llm_http import configured, proxy_for
from .._llm_libraries import Library, libraries
from .._startup import ENVIRONMENT, anthropic_workspace

_CONNECT_TIMEOUT = 10.0  # seconds


async def load_library(name: str) -> Library:
    return libraries.loaded(name) or await _tasks.in_thread(libraries.load, name)


def http_client(library: Library, url: str) -> Any:
    """A client of httpx for that URL, which asks the environment for nothing."""
    # Without a transport, anthropic 0.100 reads the environment's proxies despite trust_env.
    transport = configured(library.httpx.AsyncHTTPTransport, proxy=proxy_for(url), **library.transport_options)
    return library.module.DefaultAsyncHttpxClient(transport=transport, follow_redirects=False, trust_env=False)


def provider_client(library: Library, asked: Question, key: dict[str, str]) -> Any:
    """A client of the provider's library that takes from the environment only what `_startup` allows."""
    module = library.module
    make = module.AsyncOpenAI if asked.provider.name == "openai" else module.AsyncAnthropic
    if library.httpx is None:  # a test's mock, which may have nothing but that class
        return make(**key, base_url=asked.base_url, timeout=asked.timeout)
    http = http_client(library, asked.base_url)
    # This must differ from the default of Anthropic's library, which would otherwise refuse a caller's higher max_tokens.
    is_long = isinstance(asked.timeout, (int, float)) and asked.timeout > _CONNECT_TIMEOUT  # pyright: ignore[reportUnnecessaryIsInstance]
    timeout = module.Timeout(asked.timeout, connect=_CONNECT_TIMEOUT) if is_long else asked.timeout
    client = make(**key, base_url=asked.base_url, timeout=timeout, http_client=http)
    client._platform = library.platform  # each new asynchronous client would look it up in a thread
    # The library has just read these from the environment, and has no option against that.
    if asked.provider.name == "anthropic":
        client._custom_headers = anthropic_workspace()
    else:
        client._custom_headers = {}  # OPENAI_CUSTOM_HEADERS could name another Host, or another key
        client.organization, client.project = ENVIRONMENT.get("OPENAI_ORG_ID"), ENVIRONMENT.get("OPENAI_PROJECT_ID")
    return client
