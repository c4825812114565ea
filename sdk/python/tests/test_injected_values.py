"""An injected value works wherever a str does. release_redact.py checks that error reports do not show it."""

from __future__ import annotations

import copy
import json
import pickle
import xmlrpc.client
from typing import Any

import httpx
import pytest
import requests

from hexr.vault import inject_secrets

from .fakes import provider

KEY = "sk-injected-4711"


@pytest.fixture
def key(hexr_secrets: Any) -> Any:
    hexr_secrets({"KEY": KEY})
    return inject_secrets(key="KEY")(lambda key: key)()


def test_only_its_repr_differs(key: str) -> None:
    assert repr(key) == repr(key[:8]) == "[redacted]"
    assert key == KEY and {KEY: 1}[key] and (key[:3], key[0]) == ("sk-", "s")
    copies = [copy.copy(key), copy.deepcopy(key), pickle.loads(pickle.dumps(key))]  # noqa: S301
    for plain in (str(key), f"{key}", "%s" % key, json.loads(json.dumps(key)), *copies):
        assert (type(plain), plain) == (str, KEY)


@pytest.mark.usefixtures("key")
def test_bytes() -> None:
    @inject_secrets(raw="KEY")
    def get(raw: bytes) -> bytes:
        return raw

    raw = get()
    assert repr(raw) == str(raw) == repr(raw[:8]) == "[redacted]"
    assert (raw.decode(), raw[0]) == (KEY, ord("s"))
    for plain in (bytes(raw), copy.deepcopy(raw), pickle.loads(pickle.dumps(raw))):  # noqa: S301
        assert (type(plain), plain) == (bytes, KEY.encode())


@pytest.mark.parametrize("library", [requests, httpx])
def test_http_clients_send_the_value(key: str, library: Any) -> None:
    with provider() as server:
        server.status = 401
        library.post(server.url, headers={"X-Key": key}, params={"key": key}, json={"key": key}, auth=("ann", key))
    (request,) = server.requests
    assert (request.headers["x-key"], request.path, request.body) == (KEY, f"/?key={KEY}", {"key": KEY})
    assert request.headers["authorization"] == "Basic YW5uOnNrLWluamVjdGVkLTQ3MTE="


def test_openais_client_sends_the_value(key: str) -> None:
    import openai

    with provider() as server, openai.OpenAI(api_key=key, base_url=server.url) as client:
        client.chat.completions.create(model="m", messages=[], user=key)
    (request,) = server.requests
    assert (request.headers["authorization"], request.body["user"]) == (f"Bearer {KEY}", KEY)


@pytest.mark.parametrize("strict", [False, True])
def test_pydantic(key: str, strict: bool) -> None:
    import pydantic

    model: Any = pydantic.create_model("Settings", text=(str, ...), anything=(Any, ...))
    settings = model.model_validate({"text": key, "anything": key}, strict=strict)
    assert json.loads(settings.model_dump_json()) == {"text": KEY, "anything": KEY}
    assert pydantic.TypeAdapter(pydantic.SecretStr).validate_python(key).get_secret_value() == KEY


def test_xmlrpc_needs_an_exact_str(key: str) -> None:
    with pytest.raises(TypeError, match="cannot marshal"):
        xmlrpc.client.dumps((key,))
    assert KEY in xmlrpc.client.dumps((str(key),))


@pytest.mark.long
def test_pyyaml_needs_an_exact_str(key: str) -> None:
    import yaml

    with pytest.raises(yaml.YAMLError):
        yaml.safe_dump({"key": key})
    assert yaml.dump({"key": key}).startswith("key: !!python/")
    assert yaml.safe_dump({"key": str(key)}) == f"key: {KEY}\n"
