"""@hexr_agent."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import inspect
from collections.abc import AsyncGenerator, AsyncIterator, Generator, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import anyio
import anyio.to_thread
import pytest

from hexr import (
    AsyncVaultClient,
    IdentityError,
    VaultClient,
    _context,
    _default,
    hexr_agent,
)
from hexr import vault as functions
from hexr.vault import secrets_batch

from .conftest import BecomeFn

pytestmark = pytest.mark.usefixtures("two_secrets")


def declared(agent: str) -> dict[str, str]:
    tenant, _, name = agent.partition("/")
    return {"name": name, "tenant": tenant}


def test_agent_on_functions(agent: str) -> None:
    @hexr_agent(**declared(agent), resources=["s3:GetObject"], regions={"aws": "x"}, a2a=True, skills=[], version="1")
    def main(n: int) -> Any:
        current = _context.current()
        assert current is not None
        return n, current.name, VaultClient().get("OPENAI_API_KEY")

    assert main(1) == (1, declared(agent)["name"], "sk-open")
    assert main.__hexr_agent__.metadata["resources"] == ["s3:GetObject"]  # type: ignore[attr-defined]
    assert _context.current() is None


def test_a_thread_does_not_become_whichever_agent_runs(agent: str, become: BecomeFn) -> None:
    """The thread may be left over from the process's other agent."""
    become(f"{agent},{agent}-other")

    @hexr_agent(**declared(agent))
    def main() -> None:
        with ThreadPoolExecutor(1) as pool:
            assert pool.submit(functions.get, "OPENAI_API_KEY").result() == "sk-open"
            with pytest.raises(IdentityError, match="several matching SVIDs"):
                contextvars.Context().run(pool.submit, functions.get, "OPENAI_API_KEY").result()
            assert pool.submit(contextvars.copy_context().run, functions.get, "OPENAI_API_KEY").result() == "sk-open"

    main()


def test_agent_on_coroutines_and_generators(agent: str) -> None:
    @hexr_agent(**declared(agent))
    async def coroutine() -> Any:
        async with AsyncVaultClient() as vault:
            return _context.current() is not None, await vault.get("OPENAI_API_KEY")

    @hexr_agent(**declared(agent))
    def generator() -> Iterator[str]:
        yield VaultClient().get("OPENAI_API_KEY")

    @hexr_agent(**declared(agent))
    async def async_generator() -> AsyncIterator[bool]:
        yield _context.current() is not None

    async def collect() -> list[bool]:
        return [item async for item in async_generator()]

    assert asyncio.run(coroutine()) == (True, "sk-open")
    assert list(generator()) == ["sk-open"]
    assert asyncio.run(collect()) == [True]


def test_a_generator_keeps_its_identity_to_itself(agent: str) -> None:
    def role() -> str:
        current = _context.current()
        assert current is not None
        return current.role

    @hexr_agent(**declared(agent), role="main")
    def generator() -> Iterator[str]:
        yield role()
        yield role()

    @hexr_agent(**declared(agent), role="main")
    async def async_generator() -> AsyncIterator[str]:
        yield role()
        yield role()

    @hexr_agent(**declared(agent))
    async def consumer() -> list[tuple[str, str]]:
        return [(its, role()) for its in generator()] + [(its, role()) async for its in async_generator()]

    assert asyncio.run(consumer()) == [("main", "")] * 4


def test_the_event_loop_closes_a_generator_once(caplog: pytest.LogCaptureFixture) -> None:
    closed: list[bool] = []

    @secrets_batch("OPENAI_API_KEY")
    async def stream(OPENAI_API_KEY: str) -> AsyncIterator[None]:
        try:
            yield
        finally:
            await asyncio.sleep(0)
            closed.append(True)

    unfinished = stream()

    async def main() -> None:
        await anext(unfinished)

    asyncio.run(main())
    assert closed == [True] and "already running" not in caplog.text


def test_generators_see_their_consumers_errors() -> None:
    """As FastAPI's dependencies, which roll back then."""
    rolled_back: list[str] = []

    @contextlib.contextmanager
    @secrets_batch("OPENAI_API_KEY")
    def session(OPENAI_API_KEY: str) -> Generator[None]:
        try:
            yield
        except KeyError:
            rolled_back.append("error")

    @secrets_batch("OPENAI_API_KEY")
    async def async_session(OPENAI_API_KEY: str) -> AsyncGenerator[None]:
        try:
            yield
        except KeyError:
            rolled_back.append("async error")
        except GeneratorExit:
            rolled_back.append("closed")

    async def main() -> None:
        with session():
            raise KeyError
        async with contextlib.asynccontextmanager(async_session)():
            raise KeyError
        async with contextlib.aclosing(async_session()) as left:
            await anext(left)
        await _default.async_client().close()
        assert rolled_back == ["error", "async error", "closed"]

    asyncio.run(main())


def test_agent_on_classes(agent: str) -> None:
    @hexr_agent(**declared(agent), role="main")
    class Agent:
        def __init__(self, n: int) -> None:
            self.n = n

        def run(self) -> Any:
            return self.n, _context.current() is not None, VaultClient().get("OPENAI_API_KEY")

        async def arun(self) -> bool:
            return _context.current() is not None

        @classmethod
        def of_class(cls) -> bool:
            return _context.current() is not None

        @staticmethod
        def static() -> bool:
            return _context.current() is not None

    assert Agent.of_class() and Agent(1).static()
    assert Agent(1).run() == (1, True, "sk-open")
    assert asyncio.run(Agent(1).arun()) is True
    assert _context.current() is None


def test_a_known_agent_needs_no_thread(agent: str) -> None:
    @hexr_agent(**declared(agent))
    async def answer() -> int:
        return 1

    async def main() -> None:
        await answer()
        threads = anyio.to_thread.current_default_thread_limiter()
        threads.total_tokens = 1
        await threads.acquire_on_behalf_of("a slow request")
        with anyio.fail_after(30):
            assert await answer() == 1

    asyncio.run(main())


def test_a_mixin_that_is_an_agent_keeps_the_order_of_constructors(agent: str) -> None:
    @hexr_agent(**declared(agent))
    class Mixin:
        pass

    class Base:
        def __init__(self, n: int) -> None:
            self.n = n

    class Agent(Mixin, Base):
        pass

    assert Agent(1).n == 1


@pytest.mark.parametrize("wrong", [{"name": "x"}, {"tenant": "x"}, {"role": "x"}])
def test_another_agent_is_refused_before_the_body(agent: str, wrong: dict[str, str]) -> None:
    ran: list[int] = []

    @hexr_agent(**{**declared(agent), **wrong})
    def main() -> None:
        ran.append(1)

    @hexr_agent(**{**declared(agent), **wrong})
    class Agent:
        pass

    for target in (main, Agent):
        with pytest.raises(IdentityError, match="not the agent that it declares"):
            target()
    assert ran == []


def test_both_orders(agent: str) -> None:
    @secrets_batch(["OPENAI_API_KEY"])
    @hexr_agent(**declared(agent))
    def outside(OPENAI_API_KEY: str) -> str:
        return OPENAI_API_KEY

    @hexr_agent(**declared(agent))
    @secrets_batch(["OPENAI_API_KEY"])
    def inside(OPENAI_API_KEY: str) -> str:
        return OPENAI_API_KEY

    assert outside() == inside() == "sk-open"
    assert list(inspect.signature(inside).parameters) == []
