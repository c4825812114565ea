"""An agent's request for a secret that it lacks (docs/api.md), without any I/O."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any

from . import _api
from ._api import Request


@dataclass(frozen=True)
class SecretRequest:
    """An agent's request for a secret that it lacks.

    id: the index of the audit row that recorded it. A provisioner answers with `hexrd request approve ID`.
    state: open, approved, denied, or ended where nobody answered for 7 days.
    answer: why it was denied, if the provisioner said so.
    """

    id: int
    path: str = field(repr=False)
    reason: str = field(repr=False)
    state: str
    answer: str = field(repr=False)
    created_at: datetime | None
    ends_at: datetime | None


def create(path: str, reason: str) -> Request[SecretRequest]:
    body = json.dumps({"reason": reason}).encode()
    return Request("POST", _api.target(path, ":request"), _request, body, _api.new_id(), path)


def status(asked: SecretRequest) -> Request[SecretRequest]:
    """The request as it is now."""

    def find(data: Mapping[str, Any]) -> SecretRequest:
        found = [_request(one) for one in data["requests"] if one["id"] == asked.id]
        return found[0] if found else replace(asked, state="ended")

    return Request("GET", "/v1/requests", find, path=asked.path)


def _request(data: Mapping[str, Any]) -> SecretRequest:
    return SecretRequest(
        int(data["id"]),
        data["path"],
        data["reason"],
        data["state"],
        data["answer"],
        _api.time(data.get("created_at")),
        _api.time(data.get("ends_at")),
    )
