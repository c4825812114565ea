"""@inject_secrets, @secret, SecretProperty and @with_vault."""

from __future__ import annotations

import asyncio
import functools
import inspect
from typing import Any

import pytest

from hexr import (
    HexrError,
    NotFoundError,
    Secret,
    VaultClient,
    _default,
)
from hexr import (
    vault as functions,
)
from hexr.vault import SecretProperty, inject_secrets, secret, with_vault

pytestmark = pytest.mark.usefixtures("two_secrets")


def test_inject_secrets() -> None:
    @inject_secrets(key="OPENAI_API_KEY", password="db/pass-word.v1")
    def f(n: int, key: str, password: str) -> Any:
        return n, key, password

    assert f(1) == (1, "sk-open", "pw")


def test_secret() -> None:
    @secret("OPENAI_API_KEY")
    def key() -> str: ...

    @secret("none", required=False, default="fallback")
    def optional() -> str: ...

    @secret("none")
    def missing() -> str: ...

    @secret("conf", as_json=True)
    def conf() -> Any: ...

    @secret("OPENAI_API_KEY")
    async def async_key() -> str: ...

    functions.put_json("conf", {"a": 1})
    assert (key(), optional(), conf()) == ("sk-open", "fallback", {"a": 1})
    with pytest.raises(NotFoundError):
        missing()

    async def main() -> str:
        try:
            return await async_key()
        finally:
            await _default.async_client().close()

    assert asyncio.run(main()) == "sk-open"


def test_secret_property() -> None:
    class Config:
        key = SecretProperty("OPENAI_API_KEY")
        kept = SecretProperty("OPENAI_API_KEY", cache=True)
        optional = SecretProperty("none", required=False, default="d")
        missing = SecretProperty("none")

    config = Config()
    assert (config.key, config.kept, config.optional) == ("sk-open", "sk-open", "d")
    functions.put("OPENAI_API_KEY", "sk-2")
    assert (config.key, config.kept, Config().kept) == ("sk-2", "sk-open", "sk-2")
    type(config).__dict__["kept"].invalidate_cache(config)
    assert config.kept == "sk-2"
    with pytest.raises(NotFoundError):
        _ = config.missing
    with pytest.raises(AttributeError):
        config.key = "x"
    assert "sk-2" not in repr(vars(config))
    assert isinstance(Config.key, SecretProperty)


def test_with_vault() -> None:
    @with_vault
    def f(vault: VaultClient, path: str) -> str:
        return vault.get(path)

    assert f("OPENAI_API_KEY") == "sk-open"
    assert list(inspect.signature(f).parameters) == ["path"]
    with pytest.raises(TypeError, match="multiple values"):
        f(path="OPENAI_API_KEY", vault=None)  # type: ignore[call-arg]

    @with_vault
    async def tool(vault: VaultClient, path: str) -> str:
        return vault.get(path)

    assert inspect.iscoroutinefunction(tool)  # frameworks await nothing else
    assert asyncio.run(tool("OPENAI_API_KEY")) == "sk-open"
    with pytest.raises(TypeError, match="cannot decorate a method"):
        with_vault(lambda self, vault: None)


def test_errors_have_one_base() -> None:
    from hexr import errors

    kinds = [getattr(errors, name) for name in errors.__all__]
    assert all(issubclass(kind, HexrError) for kind in kinds)


def test_any_callable_gets_the_type_that_it_asks_for(vault: VaultClient) -> None:
    def kind(prefix: str, key: Secret) -> str:
        return prefix + type(key).__name__

    vault.put("K", "v")
    assert inject_secrets(key="K")(functools.partial(kind, "a "))() == "a Secret"
