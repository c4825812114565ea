"""What a role's declaration covers: objects, classes, and the work that a call returns."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import copy
import dataclasses
import functools
import inspect
import sys
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any
from unittest import mock

import attrs
import pytest

from hexr import IdentityError, _telemetry, hexr_agent, vault
from hexr.testing import DevCluster

from .crew import FrameworkObject, as_researcher, as_writer, who
from .crew import crew as crew


class Base(FrameworkObject):
    secret = vault.SecretProperty("WHO")
    partial = functools.partialmethod(who, 1)
    cached = functools.cache(who)
    static = staticmethod(who)
    of_class = classmethod(who)
    run = _run = __getitem__ = who

    @property
    def key(self) -> str:
        return who()

    @key.setter
    def key(self, seen: list[str]) -> None:
        seen.append(who())

    @contextlib.contextmanager
    def session(self) -> Iterator[str]:
        yield who()


def roles_in(obj: Base) -> set[str]:
    seen = [obj.secret, obj.partial(), obj.cached(), obj.run(), obj._run(), obj[0], obj.key]
    seen += [obj.static(), obj.of_class(), type(obj).static(), type(obj).of_class()]
    obj.key = seen
    caller = who()
    with obj.session() as role:
        assert who() == caller
    return {*seen, role}


def test_an_object_and_its_copies_have_the_role() -> None:
    writer = as_writer(Base())
    for obj in (writer, copy.copy(writer), copy.deepcopy(writer)):
        assert as_researcher(roles_in)(obj) == {"writer"}
    assert writer.run == writer.run
    assert roles_in(Base()) == {"main"}
    assert roles_in(as_researcher(copy.copy(writer))) == {"researcher"}
    with pytest.raises(TypeError, match="already has another role"):
        as_researcher(writer)


@pytest.mark.parametrize("target", [[Base()], None, "writer", property(who), classmethod(who)])
def test_what_cannot_have_a_role(target: object) -> None:
    with pytest.raises(TypeError, match="cannot have a role|below @property"):
        as_writer(target)


def test_an_object_raises_if_the_process_lacks_its_role() -> None:
    class Editor(FrameworkObject):
        def run(self) -> None:
            pytest.fail("it ran")

    editor = hexr_agent("roles", "acme", "editor")(Editor())
    with pytest.raises(IdentityError, match="not the agent that it declares"):
        editor.run()


def test_a_subclass_inherits_or_replaces_the_role() -> None:
    @as_researcher
    class Researcher(Base):
        run, static, of_class = who, staticmethod(who), classmethod(who)

    @as_writer
    class Writer(Researcher):
        def run(self) -> str:
            return super().run()

    class Junior(Writer):
        _run = __getitem__ = who

    assert as_writer(roles_in)(Researcher()) == {"researcher"}
    for obj in (Writer(), Junior(), as_writer(Researcher())):
        assert as_researcher(roles_in)(obj) == {"writer"}


def test_mixins_keep_their_roles_and_their_order() -> None:
    @as_researcher
    class Searching(Base):
        search = _search = who

    @as_writer
    class Writing(Base):
        write = _write = who

        def __getitem__(self, _: int) -> str:
            return f"overridden by the {who()}"

    class Both(Searching, Writing):
        pass

    both = Both()
    assert [both.search(), both._search(), both.write(), both._write()] == ["researcher"] * 2 + ["writer"] * 2
    assert both[0] == "overridden by the writer"


def test_a_methods_own_declaration_holds_in_its_helpers() -> None:
    @as_researcher
    class Researcher(Base):
        @as_writer
        def publish(self) -> list[str]:
            return [who(), self._run(), self.key, Researcher()._run()]

    assert Researcher().publish() == ["writer", "writer", "writer", "researcher"]


def test_a_frozen_object_with_slots() -> None:
    @dataclasses.dataclass(frozen=True, slots=True)
    class Tool(FrameworkObject):
        name: str
        run = who

    assert dataclasses.replace(as_writer(Tool("a")), name="b").run() == "writer"


@pytest.mark.long
def test_a_langchain_tool_class() -> None:
    from langchain_core.tools import BaseTool

    @as_writer
    class Publish(BaseTool):
        name: str = "publish"
        description: str = "Publishes."

        def _run(self, text: str) -> str:
            return who()

    class Republish(Publish):
        name: str = "republish"

    for tool in (Publish(), Republish(), Publish.model_validate({})):
        assert list(tool.args) == ["text"]
        assert as_researcher(tool.invoke)("x") == as_researcher(asyncio.run)(tool.ainvoke("x")) == "writer"


@pytest.mark.long
def test_a_chain_keeps_its_role_in_a_longer_chain_or_a_graph() -> None:
    from langchain_core.runnables import RunnableLambda
    from langgraph.graph import StateGraph

    step = RunnableLambda(lambda seen: [*seen, who()])
    chain, writers = as_writer(step | step | step), ["writer"] * 3
    assert (step | chain | step).invoke([]) == ["main", *writers, "main"]
    assert as_researcher(chain.pipe(step)).invoke([]) == [*writers, "researcher"]
    assert as_researcher(copy.copy(chain)).invoke([]) == ["researcher"] * 3
    graph = as_researcher(StateGraph(list).add_node("write", chain).set_entry_point("write").compile())
    assert graph.invoke([]) == asyncio.run(graph.ainvoke([])) == writers


@pytest.mark.long
def test_a_converted_tool_keeps_its_role() -> None:
    from langchain_core.tools import StructuredTool

    def publish(text: str) -> str:
        """Publishes."""
        return who()

    converted = StructuredTool.from_function(as_writer(StructuredTool.from_function(publish)).func)
    assert as_researcher(converted.invoke)({"text": "x"}) == "writer"


@pytest.mark.parametrize("name", ["static", "of_class"])
def test_methods_can_be_mocked_with_autospec(name: str) -> None:
    for members in ({}, {name: vars(Base)[name]}):
        cls = as_writer(type("Writer", (Base,), members))
        with mock.patch.object(cls, name, autospec=True, return_value="mocked"):
            assert getattr(cls(), name)() == "mocked"
        assert getattr(cls(), name)() == "writer"


def test_a_constructor_can_be_mocked_with_autospec() -> None:
    cls = as_writer(type("Writer", (), {}))
    with mock.patch.object(cls, "__init__", autospec=True, return_value=None) as init:
        init.assert_called_once_with(cls())


def test_super_in_a_subclass_that_attrs_rebuilds() -> None:
    @as_writer
    class Writer(Base):
        pass

    @attrs.define
    class Junior(Writer):
        def __call__(self) -> str:
            return super().run()

    assert Junior()() == "writer"


BY_VALUE = """
import subprocess, sys, cloudpickle
from hexr import hexr_agent, vault

@hexr_agent("roles", "acme", "writer")
class Writer:
    def _run(self):
        return vault.get("WHO")

    @staticmethod
    def static():
        return vault.get("WHO")

class Junior(Writer):
    def __call__(self):
        print(vault.get("WHO"), self._run(), self.static())

worker = "import pickle, sys; pickle.load(sys.stdin.buffer)()"
subprocess.run([sys.executable, "-c", worker], input=cloudpickle.dumps(Junior()), check=True)
"""


@pytest.mark.long
@pytest.mark.parametrize("others", ["", ",acme/roles/main"])
def test_cloudpickle_sends_a_scripts_class_to_a_worker(cluster: DevCluster, others: str) -> None:
    done = cluster.run("acme/roles/writer" + others, sys.executable, "-c", BY_VALUE)
    assert (done.returncode, done.stdout) == (0, "writer writer writer\n"), done.stderr


IN_A_LOOP = """
import asyncio, sys, threading
from hexr import hexr_agent, vault

def forbid_blocking(event, _):
    assert event != "socket.connect" or threading.current_thread() is not threading.main_thread()

class Graph:
    __module__ = "langchain_core.stand_in"

    def start(self):
        return asyncio.get_running_loop().run_in_executor(None, vault.get, "WHO")

async def main():
    sys.addaudithook(forbid_blocking)
    print(await hexr_agent("roles", "acme", "writer")(Graph()).start())

asyncio.run(main())
"""


def test_an_objects_first_call_does_not_block_the_event_loop(cluster: DevCluster) -> None:
    done = cluster.run("acme/roles/writer,acme/roles/main", sys.executable, "-c", IN_A_LOOP)
    assert (done.returncode, done.stdout) == (0, "writer\n"), done.stderr


def test_a_declared_call_is_one_span(monkeypatch: pytest.MonkeyPatch) -> None:
    @as_writer
    class Writer:
        def run(self, again: bool) -> None:
            if again:
                self.run(False)

    writer, spans = Writer(), []
    monkeypatch.setattr(_telemetry, "start", lambda name, _: spans.append(name))
    writer.run(True)
    vault.with_vault(as_writer(lambda _: None))()
    assert spans == ["invoke_agent roles"] * 2


def test_a_returned_generator_keeps_the_role_until_it_is_dropped() -> None:
    seen = []

    def stream() -> Iterator[str]:
        try:
            while True:
                yield who()
        finally:
            seen.append(who())

    kept = stream()
    get = as_writer(lambda: kept)
    assert inspect.isgenerator(get())
    assert [next(get()), who(), next(get())] == ["writer", "main", "writer"]
    next(as_researcher(lambda: stream())())
    get().close()
    assert seen == ["researcher", "writer"]
    assert as_writer(lambda given: given)(kept) is kept


def test_returned_coroutines_keep_the_role() -> None:
    async def one() -> str:
        await asyncio.sleep(0)
        return who()

    async def stream() -> AsyncIterator[str]:
        yield await one()

    @as_researcher
    async def main() -> None:
        asyncio.create_task(as_writer(lambda: one())()).cancel()  # must not warn that one() was never awaited
        assert await as_writer(lambda: one())() == "writer"
        assert [(role, who()) async for role in as_writer(lambda: stream())()] == [("writer", "researcher")]

    asyncio.run(main())


def test_an_abandoned_coroutine_changes_nobodys_role() -> None:
    coroutine = as_researcher(as_researcher(asyncio.sleep))(0)
    contextvars.Context().run(coroutine.send, None)
    assert as_writer(lambda: coroutine.close() or who())() == "writer"


@pytest.mark.parametrize(
    "declare", [as_writer, lambda f: as_researcher(as_writer(f)), lambda f: functools.partial(as_writer(f))]
)
def test_decorators_honour_a_declaration_below_them(declare: Callable[..., Any]) -> None:
    for function in (
        vault.secrets_batch("WHO")(declare(lambda WHO: WHO)),
        vault.with_vault(declare(lambda client: client.get("WHO"))),
        vault.secret("WHO")(declare(lambda: None)),
    ):
        assert as_researcher(function)() == "writer"
