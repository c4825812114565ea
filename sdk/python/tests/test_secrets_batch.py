"""@secrets_batch."""

from __future__ import annotations

import asyncio
import functools
import inspect
import typing
from collections.abc import AsyncIterator, Iterator
from typing import Any, Optional

import pytest

from hexr import (
    BatchError,
    Secret,
    _default,
)
from hexr.vault import inject_secrets, secrets_batch

pytestmark = pytest.mark.usefixtures("two_secrets")


def test_sync() -> None:
    @secrets_batch(["OPENAI_API_KEY", "db/pass-word.v1"])
    def f(a: int, OPENAI_API_KEY: str, b: int = 2, *, db_pass_word_v1: str, c: int = 3) -> Any:
        """Doc."""
        return a, OPENAI_API_KEY, b, db_pass_word_v1, c

    assert f(1) == (1, "sk-open", 2, "pw", 3)
    assert f(1, 20, c=30) == (1, "sk-open", 20, "pw", 30)  # by position past the secret
    assert (f.__name__, f.__doc__) == ("f", "Doc.")
    assert list(inspect.signature(f).parameters) == ["a", "b", "c"]
    assert set(typing.get_type_hints(f)) == {"a", "b", "c", "return"}
    assert f.__wrapped__(1, "a", 2, db_pass_word_v1="b") == (1, "a", 2, "b", 3)  # type: ignore[attr-defined]


def test_several_arguments_and_kinds() -> None:
    @secrets_batch("OPENAI_API_KEY", "db/pass-word.v1")
    def f(*args: int, OPENAI_API_KEY: Secret, db_pass_word_v1: bytes, **rest: int) -> Any:
        return args, OPENAI_API_KEY, db_pass_word_v1, rest

    args, wrapped, raw, rest = f(1, 2, x=3)
    assert (args, raw, rest) == ((1, 2), b"pw", {"x": 3})
    assert isinstance(wrapped, Secret)
    assert (wrapped.reveal(), wrapped.path) == ("sk-open", "OPENAI_API_KEY")


def test_a_decorator_below_gets_its_arguments_by_position() -> None:
    @secrets_batch("OPENAI_API_KEY")
    @functools.singledispatch
    def f(a: int, OPENAI_API_KEY: str, b: int) -> Any:
        return a, OPENAI_API_KEY, b

    assert f(1, 2) == (1, "sk-open", 2)


def test_defaults_of_parameters() -> None:
    @secrets_batch("OPENAI_API_KEY", "NONE")
    def f(OPENAI_API_KEY: str = "unused", NONE: str = "of its own") -> Any:
        return OPENAI_API_KEY, NONE

    assert f() == ("sk-open", "of its own")


@pytest.mark.parametrize("inject", [secrets_batch("URL", "OPENAI_API_KEY"), inject_secrets(URL="none")])
def test_a_caller_cannot_replace_a_secret(inject: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("HEXR_ADDR")  # nothing is fetched first

    def tool(query: str, URL: str = "optional", OPENAI_API_KEY: str = "") -> None: ...
    def rest(query: str, **others: str) -> None: ...
    async def coroutine(query: str, **others: str) -> None: ...
    def generator(query: str, **others: str) -> Iterator[None]:
        yield

    arguments = {"query": "q", "URL": "https://of-the-model.invalid"}
    for function, finish in ((tool, id), (rest, id), (coroutine, asyncio.run), (generator, next)):
        with pytest.raises(TypeError, match="URL is injected.*hexr_secrets") as refused:
            finish(inject(function)(**arguments))
        assert "of-the-model" not in str(refused.value)
    with pytest.raises(TypeError, match="too many positional"):
        inject(lambda query, *, URL, **others: None)(*arguments.values())


def test_stacked_decorators_and_other_keywords_pass() -> None:
    @secrets_batch("OPENAI_API_KEY")
    @inject_secrets(password="db/pass-word.v1")
    def f(OPENAI_API_KEY: str, password: str, **rest: str) -> Any:
        return OPENAI_API_KEY, password, rest

    assert f(openai_api_key="x") == ("sk-open", "pw", {"openai_api_key": "x"})


def test_optional_secret_annotation() -> None:
    @secrets_batch(["OPENAI_API_KEY"])
    def f(OPENAI_API_KEY: Optional[Secret] = None) -> Any:  # noqa: UP045
        return OPENAI_API_KEY

    assert f().reveal() == "sk-open"


Key = Secret


def test_an_annotation_that_does_not_resolve_uncovers_nothing() -> None:
    class Tool:
        @secrets_batch("OPENAI_API_KEY", "db/pass-word.v1")
        def use(self, OPENAI_API_KEY: Key | None = None, db_pass_word_v1: bytes | Tool = b"") -> tuple[Any, Any, Tool]:
            return OPENAI_API_KEY, db_pass_word_v1, self

    key, password, _ = Tool().use()
    assert isinstance(key, Secret)
    assert password == b"pw"


def test_rest_takes_secrets() -> None:
    @secrets_batch(["OPENAI_API_KEY"])
    def f(**rest: str) -> Any:
        return rest

    assert f() == {"OPENAI_API_KEY": "sk-open"}


def test_coroutines_and_generators() -> None:
    batch = secrets_batch(["OPENAI_API_KEY"])

    @batch
    async def coroutine(OPENAI_API_KEY: str) -> str:
        return OPENAI_API_KEY

    @batch
    def generator(n: int, OPENAI_API_KEY: str) -> Iterator[str]:
        for _ in range(n):
            yield OPENAI_API_KEY

    @batch
    async def async_generator(n: int, OPENAI_API_KEY: str) -> AsyncIterator[str]:
        for _ in range(n):
            yield OPENAI_API_KEY

    assert inspect.iscoroutinefunction(coroutine)
    assert inspect.isgeneratorfunction(generator)
    assert inspect.isasyncgenfunction(async_generator)

    async def main() -> None:
        assert await coroutine() == "sk-open"
        assert [item async for item in async_generator(2)] == ["sk-open"] * 2
        await _default.async_client().close()

    asyncio.run(main())
    assert list(generator(2)) == ["sk-open"] * 2


def test_all_that_is_missing_before_the_body() -> None:
    ran: list[int] = []

    @secrets_batch(["OPENAI_API_KEY", "NONE", "also/none"])
    def f(OPENAI_API_KEY: str, NONE: str, also_none: str) -> None:
        ran.append(1)

    with pytest.raises(BatchError, match="2 not found") as missing:
        f()
    assert missing.value.missing == ("NONE", "also/none")
    assert ran == []


def test_one_round_trip(monkeypatch: pytest.MonkeyPatch) -> None:
    from hexr._sync.transport import Transport

    calls: list[str] = []
    call = Transport.call

    def count(self: Any, request: Any) -> Any:
        calls.append(request.target)
        return call(self, request)

    monkeypatch.setattr(Transport, "call", count)

    @secrets_batch(["OPENAI_API_KEY", "db/pass-word.v1"])
    def f(OPENAI_API_KEY: str, db_pass_word_v1: str) -> None:
        pass

    f()
    assert calls == ["/v1/secrets:batchGet"]


def test_wrong_use_is_said_at_once() -> None:
    with pytest.raises(TypeError, match="no parameter KEY"):
        secrets_batch(["KEY"])(lambda: None)
    with pytest.raises(TypeError, match="same parameter"):
        secrets_batch(["a/b", "a-b"])
    no_path: Any = lambda KEY: None  # noqa: E731
    with pytest.raises(TypeError, match="specify at least one secret"):
        secrets_batch(no_path)
    tool: Any = object()
    with pytest.raises(TypeError, match="below @tool"):
        secrets_batch("KEY")(tool)

    def positional(KEY: str, /) -> None: ...
    def before_args(KEY: str, *args: str) -> None: ...

    for function in (positional, before_args):
        with pytest.raises(TypeError, match="keyword-only"):
            secrets_batch(["KEY"])(function)


def test_methods() -> None:
    class Tool:
        @secrets_batch(["OPENAI_API_KEY"])
        def run(self, query: str, OPENAI_API_KEY: str) -> Any:
            return self, query, OPENAI_API_KEY

    tool = Tool()
    assert tool.run("q") == (tool, "q", "sk-open")
