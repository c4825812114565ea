"""Which base URL a call of hexr_llm goes to. It never goes to another region than the one that the user named."""

from __future__ import annotations

import functools
import os
import re
from dataclasses import dataclass
from urllib.parse import urlsplit

from ._llm_http import on_this_machine, past_broker, through_broker
from ._startup import ENVIRONMENT
from .errors import AccessDeniedError, HexrError, InvalidRequestError


@dataclass(frozen=True)
class Endpoints:
    """A provider's URLs, and the variables that choose one."""

    own: str  # the global URL
    variable: str  # what the provider's library reads
    other_variable: str = ""  # what frameworks read instead; it counts only if it names a region
    regional: str = ""  # a pattern for the provider's own regional URLs

    def route(self, base_url: str | None, *, hidden: bool, secret: str) -> str | HexrError:
        """Where to send a key. The error is returned: these frames hold the broker's URL, which contains a password."""
        try:
            url = _check(base_url or self._default())
            return self._to_broker(url, secret) if hidden else past_broker(url)  # the broker takes no readable key
        except HexrError as err:
            return err.with_traceback(None)

    def _default(self) -> str:
        """The URL for a call that names none. The environment at the import decides, so that a prompt injection can't.

        A variable that is set later, as by load_dotenv, may still replace the global URL with one of the provider's regions.
        If it names any other server, neither URL is safe, and this raises InvalidRequestError.
        """
        url, now = ENVIRONMENT.get(self.variable) or self.own, os.environ.get(self.variable, "")
        if _host(url) == _host(self.own):
            named = (ENVIRONMENT.get(self.other_variable), now, os.environ.get(self.other_variable))
            url = next((it for it in named if it and self._is_regional(it)), url)
        if now and _host(now) not in (_host(url), _host(self.own)):
            raise _changed(self.variable)
        other = os.environ.get(self.other_variable, "")
        is_new = other != ENVIRONMENT.get(self.other_variable)
        if is_new and self._is_regional(url) and self._is_regional(other) and _host(other) != _host(url):
            raise _changed(self.other_variable)
        return url

    def _is_regional(self, url: str) -> bool:
        return bool(url and re.fullmatch(self.regional, past_broker(url)))

    def _to_broker(self, url: str, secret: str) -> str:
        if url.rstrip("/") == (ENVIRONMENT.get(self.variable) or self.own).rstrip("/"):  # `hexrd run` has arranged for it
            return url
        if brokered := through_broker(url):
            return brokered
        raise AccessDeniedError(
            "the key is hidden, and this base URL does not lead through the broker: pass that service's key as secret=. "
            "If the proxy is off, also start the program with `hexrd run --proxy=only`",
            code="PERMISSION_DENIED",
            reason="BROKERED",
            path=secret,
        )


def _changed(variable: str) -> InvalidRequestError:
    return InvalidRequestError(
        f"{variable} changed after hexr was imported, so nothing was sent: set it before the import, "
        f'or pass base_url=os.environ["{variable}"]'
    )


def _host(url: str) -> str:
    return urlsplit(past_broker(url)).netloc.lower().removesuffix(":443")


@functools.lru_cache(maxsize=64)
def _check(url: str) -> str:
    parts = urlsplit(url)
    encrypted = parts.scheme == "https" or (parts.scheme == "http" and on_this_machine(parts.hostname or ""))
    if not parts.hostname or parts.username or not encrypted:
        raise InvalidRequestError("the provider's base URL must be https, or http on this machine")
    return url
