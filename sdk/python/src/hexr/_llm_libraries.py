"""What hexr_llm loads once in a process, because it is slow: a provider's library, and the certificate authorities."""

from __future__ import annotations

import sys
from importlib import import_module
from typing import Any

from . import _fork, _threads
from ._llm_http import configured, transport_options

# The libraries would import these during their first request.
_RESOURCES = {
    "openai": "openai.resources.chat.completions.completions",
    "anthropic": "anthropic.resources.messages.messages",
}


class Library:
    """A provider's client library, the httpx or httpx2 that it uses, and the options for its transports.
    A test's mock of the library has no httpx."""

    def __init__(self, name: str) -> None:
        self.module: Any = import_module(name)
        self.httpx = _httpx_of(self.module)
        self.platform: object = None
        self.transport_options: dict[str, Any] = {}
        if self.httpx is not None:
            import_module(_RESOURCES[name])
            self.platform = getattr(self.module._base_client, "get_platform", lambda: None)()
            self.transport_options = configured(transport_options, httpx=self.httpx)
            self.httpx.HTTPTransport(**self.transport_options).close()  # the first one imports httpcore


def _httpx_of(module: Any) -> Any:
    is_installed = isinstance(getattr(module, "__file__", None), str)
    return import_module(type(module.DEFAULT_CONNECTION_LIMITS).__module__.partition(".")[0]) if is_installed else None


class _Libraries:
    def __init__(self) -> None:
        self.forked()
        _fork.register(self)

    def forked(self) -> None:
        self._loaded: dict[str, Library] = {}  # gevent may patch the child, which then needs a new TLS context
        self._loading = _threads.Lock()

    def loaded(self, name: str) -> Library | None:
        """The library if it is loaded, and no test has replaced its module since."""
        _fork.notice()
        library = self._loaded.get(name)
        return library if library and library.module is sys.modules.get(name) else None

    def load(self, name: str) -> Library:
        """Blocks. A service's first requests arrive together, and only one of them does the work."""
        _fork.notice()
        with self._loading:
            library = self._loaded[name] = self.loaded(name) or Library(name)
            return library


libraries = _Libraries()
