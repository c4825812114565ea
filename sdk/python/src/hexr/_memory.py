"""Secrets of a test: they answer the requests of the clients in place of a cluster."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Mapping
from typing import Any
from urllib.parse import parse_qs, urlsplit

from . import _api, _context, _placeholders
from ._api import Request
from .errors import HexrError, InvalidRequestError

NODE = "hexr-secrets.invalid"  # nobody asks for its address


class MemoryTransport:
    """A `wire.LocalTransport` with the secrets of one agent. It answers as a node does, in JSON."""

    def __init__(self) -> None:
        self._secrets: dict[str, dict[str, Any]] = {}
        self._versions: Counter[str] = Counter()  # they go on after a delete
        self._earlier: dict[str, list[dict[str, Any]]] = {}  # ascending

    def add(self, secrets: Mapping[str, str] | None = None, /, **named: str) -> None:
        for path, value in {**(secrets or {}), **named}.items():
            if _placeholders.find(path):  # it would win over the value, and the broker would send the real key
                raise InvalidRequestError(
                    "hexr_secrets can't replace a hidden key: run pytest without `hexrd run`", path=path
                )
            request = _api.put(path, value, None, None, None)
            result = request if isinstance(request, HexrError) else self.send(request)
            if isinstance(result, HexrError):
                raise result

    def send[T](self, request: Request[T]) -> T | HexrError:
        try:
            return request.answer(*self._answer(request))
        except HexrError as err:
            return err.with_traceback(None)  # its frames hold the request's body

    def _answer(self, request: Request[Any]) -> tuple[int, bytes]:
        """The HTTP status and body for a request of docs/api.md."""
        url = urlsplit(request.target)
        path, _, verb = url.path.removeprefix("/v1/secrets").removeprefix("/").partition(":")
        query = parse_qs(url.query)
        body: dict[str, Any] = json.loads(request.body or b"{}")
        restore: int | None = body.pop("version", None) if verb == "rollback" else None
        if url.path == "/v1/watch" or {"version", "expected_version", "scope", "rotation", "overdue"} & {*query, *body}:
            raise _unsupported()
        match request.method, verb:
            case "GET", "" if url.path == "/health/ready":
                answer: dict[str, Any] | None = {"status": "ok"}
            case "GET", "" if url.path == "/v1/whoami":
                me = _context.declare()
                name = f"spiffe://test/agent/{me.tenant or 'test'}/{me.agent or 'agent'}/{me.process or 'main'}"
                answer = {"spiffe_id": name, "taken_for": name}
            case "GET", "" if not path:
                prefix = query.get("prefix", [""])[0]
                listed = [{"path": path} for path in self._secrets if path.startswith(prefix)]
                answer = {"secrets": listed, "next_page_token": ""}
            case "POST", "batchGet":
                answer = {"results": [self._one(path) for path in body["paths"]]}
            case "GET", "" | "describe":
                answer = self._secrets.get(path)
            case "PUT", "":
                answer = self._put(path, body)
            case "POST", "rollback":
                kept = [old for old in self._earlier.get(path, []) if restore in (None, old["version"])]
                answer = self._put(path, kept[-1]) if kept else None
            case "DELETE", "":
                self._earlier.pop(path, None)
                answer = self._secrets.pop(path, None)
            case _:
                raise _unsupported()
        return (404, json.dumps(_MISSING).encode()) if answer is None else (200, json.dumps(answer).encode())

    def _one(self, path: str) -> dict[str, Any]:
        secret = self._secrets.get(path)
        return {"path": path, **_MISSING} if secret is None else {"path": path, "secret": secret}

    def _put(self, path: str, body: Mapping[str, Any]) -> dict[str, Any]:
        metadata = body.get("metadata", {})
        if len(metadata) > 16 or not all(key and _fits(key, 64) and _fits(text, 256) for key, text in metadata.items()):
            raise InvalidRequestError(
                "metadata is limited to 16 strings of up to 256 bytes, with keys of 1 to 64 bytes", path=path
            )
        if path in self._secrets:
            self._earlier.setdefault(path, []).append(self._secrets[path])
        self._versions[path] += 1
        self._secrets[path] = {
            "path": path,
            "data": body["data"],
            "version": self._versions[path],
            "scope": "",
            "metadata": metadata,
        }
        return self._secrets[path]


_MISSING = {"error": {"code": "NOT_FOUND", "reason": "NOT_FOUND", "request_id": "", "message": "there is no such secret"}}


def _fits(text: object, size: int) -> bool:
    return isinstance(text, str) and len(text.encode()) <= size


def _unsupported() -> HexrError:
    return InvalidRequestError(
        "the fixture hexr_secrets only gets, puts, lists, rolls back and deletes, without scopes or schedules: "
        "for more use hexr_vault"
    )
