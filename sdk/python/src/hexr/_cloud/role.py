"""A cloud role, and the tokens that hexrd issues for it."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from .._api import Request, check_path, check_scope
from .._redact import redact

_AGE = 300.0  # seconds for which a token is used again; it lasts 900, also while a laptop sleeps


@dataclass(frozen=True)
class CloudToken:
    """A token that a cloud takes in place of a key, and the role that it is for.

    token: a JWT. Whoever holds it can become the role until it ends, after 15 minutes.
    provider: aws, gcp, azure, openai or anthropic.
    audience: who takes the token.
    settings: what a client needs to exchange it, such as role_arn. Nothing in them is secret.
    """

    token: str = field(repr=False)
    provider: str
    audience: str
    settings: Mapping[str, str]


def issue(path: str, scope: str | None) -> Request[CloudToken]:
    body = {"path": check_path(path), **check_scope(scope)}
    return Request("POST", "/v1/cloud-tokens", _token, json.dumps(body).encode(), path=path)


def _token(data: Mapping[str, Any]) -> CloudToken:
    role = data["role"]
    redact.remember(data["token"])
    return CloudToken(data["token"], role["provider"], role.get("audience", ""), dict(role.get("settings", {})))


class Tokens:
    """Gives a cloud's library a token whenever it wants to exchange one."""

    def __init__(self, fetch: Callable[[], CloudToken]) -> None:
        self._fetch = fetch
        self.role = self._renew()

    def __call__(self) -> str:
        """Some libraries ask several times in a row, once for each kind of access: they get the same token."""
        token, issued = self._last
        return token if 0 <= time.time() - issued < _AGE else self._renew().token

    def _renew(self) -> CloudToken:
        issued = time.time()
        role = self._fetch()
        self._last = role.token, issued
        return role
