"""What hexr_llm loads once in a process, because it is slow: a provider's library, and the certificate authorities."""

from __future__ import annotations

from importlib import import_module
from typing import Any

from . import _fork, _threads
from ._llm_http import configured, pool_options

# The libraries would import these during their first request.
_RESOURCES = {
    "openai": "openai.resources.chat.completions.completions",
    "anthropic": "anthropic.resources.messages.messages",
}


class Library:
    """A provider's client library, the httpx or httpx2 that it uses, and the options for its pools."""

    def __init__(self, name: str) -> None:
        self.module: Any = import_module(name)
        import_module(_RESOURCES[name])
        self.platform: object = getattr(self.module._base_client, "get_platform", lambda: None)()
        self.httpx: Any = import_module(type(self.module.DEFAULT_CONNECTION_LIMITS).__module__.partition(".")[0])
        self.pool_options = configured(pool_options, httpx=self.httpx)
        self.httpx.HTTPTransport(**self.pool_options).close()  # the first one imports httpcore


class _Libraries:
    def __init__(self) -> None:
        self.forked()
        _fork.register(self)

    def forked(self) -> None:
        self.loaded: dict[str, Library] = {}  # gevent may patch the child, which then needs a new TLS context
        self._loading = _threads.Lock()

    def load(self, name: str) -> Library:
        """Blocks. A service's first requests arrive together, and only one of them does the work."""
        with self._loading:
            if name not in self.loaded:
                self.loaded[name] = Library(name)
            return self.loaded[name]


libraries = _Libraries()
