"""Random programs nest declarations, tasks, generators, pools and threads. Every read must match a model of the rules."""

from __future__ import annotations

import asyncio
import contextlib
import copy
import random
from collections.abc import AsyncIterator, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any

import pytest

from hexr import IdentityError, VaultClient, vault

from .crew import AS, FrameworkObject, in_thread, who
from .crew import crew as crew

DEPTH = 5
REFUSED = "refused"

Body = Callable[[], None]
Declare = Callable[[Any], Any]


class Tool(FrameworkObject):
    cached = vault.SecretProperty("WHO", cache=True)

    def _run(self, body: Body) -> None:
        body()


class Program:
    """Each form runs inner under a declaration, and outer beside it."""

    def __init__(self, seed: int, stack: contextlib.ExitStack) -> None:
        self.random = random.Random(seed)
        self.pool = stack.enter_context(ThreadPoolExecutor(2 * DEPTH))
        self.shared = stack.enter_context(VaultClient(cache_ttl=60))
        self.clients = {role: stack.enter_context(AS[role](lambda: VaultClient())()) for role in ("researcher", "writer")}
        self.providers = {role: AS[role](self.shared.provider)("WHO") for role in self.clients}
        self.tool = Tool()

    def run(self, role: str, bare: bool, trail: tuple[str, ...]) -> None:
        self.read(role, bare, trail)
        if len(trail) == DEPTH:
            return
        form = self.random.choice(
            [self.call, self.instance, self.subclass, self.generator, self.tasks, self.job, self.thread]
        )
        declared = self.random.choice([*AS, "", ""])
        trail = (*trail, f"{form.__name__}({declared})")
        inner_bare = not declared and (bare or (form == self.thread and role != "main"))
        inner = partial(self.run, declared or role, inner_bare, trail)
        form(AS.get(declared, lambda target: target), inner, partial(self.read, role, bare, trail))
        self.read(role, bare, trail)

    def read(self, role: str, bare: bool, trail: tuple[str, ...]) -> None:
        own, creator = REFUSED if bare else role, self.random.choice(list(self.clients))
        reads = [
            (who, own),
            (vault.secrets_batch("WHO")(lambda WHO: WHO), own),
            (lambda: self.shared.get("WHO"), own),
            (lambda: self.tool.cached, own),
            (lambda: self.clients[creator].get("WHO"), creator if role in ("main", creator) else REFUSED),
            (lambda: self.clients[creator].get("SHARED"), "shared"),
            (self.providers[creator], creator),
        ]
        read, expected = self.random.choice(reads)
        try:
            found = read()
        except IdentityError:
            found = REFUSED
        assert found == expected, trail

    def call(self, declare: Declare, inner: Body, outer: Body) -> None:
        with contextlib.suppress(ZeroDivisionError):
            declare(lambda: inner() or 1 / 0)()

    def instance(self, declare: Declare, inner: Body, outer: Body) -> None:
        copy.deepcopy(declare(Tool()))._run(inner)

    def subclass(self, declare: Declare, inner: Body, outer: Body) -> None:
        declare(type("Subclass", (Tool,), {}))()._run(inner)

    def generator(self, declare: Declare, inner: Body, outer: Body) -> None:
        def steps() -> Iterator[None]:
            yield
            inner()

        for _ in declare(self.random.choice([steps, lambda: steps()]))():
            outer()

    def tasks(self, declare: Declare, inner: Body, outer: Body) -> None:
        async def steps(body: Body) -> AsyncIterator[None]:
            yield await asyncio.sleep(0)
            body()

        async def consume(stream: AsyncIterator[None]) -> None:
            async for _ in stream:
                outer()

        async def main() -> None:
            declared = declare(self.random.choice([steps, lambda body: steps(body)]))
            await asyncio.gather(consume(declared(inner)), consume(steps(outer)))

        self.pool.submit(asyncio.run, main()).result()  # this thread may already run a loop

    def job(self, declare: Declare, inner: Body, outer: Body) -> None:
        declare(lambda: self.pool.submit(inner))().result()
        self.pool.submit(outer).result()

    def thread(self, declare: Declare, inner: Body, outer: Body) -> None:
        in_thread(declare(inner))


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.long) for seed in (1, 2, 3))])
def test_every_read_is_the_declared_roles(seed: int) -> None:
    with contextlib.ExitStack() as stack:
        program = Program(seed, stack)
        for _ in range(15):
            program.run("main", False, ())
