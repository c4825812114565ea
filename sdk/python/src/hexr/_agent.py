"""@hexr_agent: which agent a function, class or object is."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable, Generator
from contextlib import contextmanager, nullcontext
from contextvars import ContextVar
from dataclasses import replace
from typing import Any, cast

from . import _annotations, _context, _telemetry
from ._call import Call, Step
from ._context import Agent
from ._roles import classes, objects, untested
from ._roles.calls import run_as

_traced: ContextVar[Agent | None] = ContextVar("hexr_traced", default=None)  # whose span the running code is in


def hexr_agent[F](name: str, tenant: str, role: str | None = None, **metadata: Any) -> Callable[[F], F]:
    """Declares which agent, and which of its roles, a function, a class or an object runs as.

        @hexr_agent(name="helpdesk", tenant="acme")
        def main():
            token = VaultClient().get("TICKETS_TOKEN")

    With several roles, decorate each tool's function, create each model's key inside its role, and run the framework
    itself outside any role, as ``main``:

        as_writer = hexr_agent(name="crew", tenant="acme", role="writer")

        @tool
        @as_writer
        def publish(text: str) -> str: ...

        key = as_writer(vault.provider("OPENAI_API_KEY"))()
        writer = Agent(Model(api_key=key), tools=[publish])

    A call raises IdentityError unless the process has that identity. The innermost declaration wins, and undeclared
    code runs as its caller, so don't decorate a tool that delegates to another agent. A tool has its role whichever agent
    calls it. If a program declares only one role, `hexrd run` gives that role to the whole process.
    In the dev cluster, a declaration of one of a project's agents also accepts the others, as under `hexrd run --as dev/shop-live`.

    In CrewAI, AutoGen, LangGraph and the OpenAI Agents SDK, ``as_writer(agent)`` also works: it changes an agent or a tool
    in place, and its copies keep the role. Any other object could lose its role, so decorating it raises TypeError,
    unless it is callable: the result is then a function that has the role.

    A call of a function, or of a class's own public method, is a span ``invoke_agent NAME``. Other arguments (resources,
    regions, description, ...) are kept in ``__hexr_agent__.metadata``.
    """
    agent = Agent(name, tenant, role or "", metadata)

    def decorate(target: F) -> F:
        if not callable(target):
            objects.declare(target, agent)
            return target
        untested.warn_of_callable(target)
        wrapped: Any = _class(agent, target) if inspect.isclass(target) else _function(agent, target)
        wrapped.__hexr_agent__ = agent
        return cast(F, wrapped)

    return decorate


def _has_one_identity() -> bool:
    """Only then may a new thread count as the agent that runs. With several, it could be working for any of them."""
    from . import _identity

    return _identity.has_one()


def _function(agent: Agent, function: Callable[..., Any]) -> Callable[..., Any]:
    """The function as the agent. If it is a method, its declaration also holds in the helpers of its object."""
    defined_in = getattr(function, "__qualname__", "").rpartition(".")[0]

    def choose(call: Call) -> Agent:
        first = cast(object, call.args[0] if call.args else None)
        is_method = any(cls.__qualname__ == defined_in for cls in type(first).__mro__)
        return replace(agent, owner=id(first)) if is_method else agent

    return _annotations.resolved(run_as(function, choose, check=True, within=_as))


def _class(agent: Agent, cls: type[Any]) -> type[Any]:
    """The identity is checked when an object is made, or a public static or class method is called."""

    def choose(call: Call) -> Agent:
        """A subclass's role wins."""
        first = cast(object, call.args[0] if call.args else cls)
        cover = classes.cover_of(first if isinstance(first, type) else type(first), cls)
        return cover.agent if cover else agent

    members = classes.own_members(cls)
    for name, member in members.items():
        if name.startswith("_") and name != "__call__":
            continue
        method: Any = member
        if inspect.isfunction(member):
            setattr(cls, name, _annotations.resolved(run_as(member, choose, check=False, within=_as)))
        elif isinstance(member, classmethod):
            setattr(cls, name, method.__class__(run_as(method.__func__, choose, check=True, within=_as)))
        elif isinstance(member, staticmethod):
            setattr(cls, name, _static(agent, method))

    @functools.wraps(cls.__init__)
    def inherited(self: Any, *args: Any, **kwargs: Any) -> None:
        super(cls, self).__init__(*args, **kwargs)  # in a subclass, that need not be a base of cls

    cls.__init__ = run_as(members.get("__init__", inherited), choose, check=True, within=_as)
    if agent.role:
        objects.adapt(cls)
        classes.cover(cls, agent, check=False)
    return cls


def _static(agent: Agent, method: Any) -> Any:
    """No argument tells a static method about a subclass's role, so that subclass declares it again."""
    declared = method.__class__(run_as(method.__func__, lambda _: agent, check=True, within=_as))
    declared.__hexr_declare__ = functools.partial(_static, method=method)
    return declared


@contextmanager
def _as(agent: Agent) -> Generator[Step]:
    """One call of the agent, with a span unless the agent calls itself. Its steps run as the agent, in that span."""
    attributes = {"gen_ai.operation.name": "invoke_agent", "gen_ai.agent.name": agent.name}
    span = None if _traced.get() == agent else _telemetry.start(f"invoke_agent {agent.name}", attributes)
    in_span = _telemetry.Active(span)

    @contextmanager
    def step() -> Generator[None]:
        with _context.entered(agent), _context.Setting(_traced, agent), in_span:
            yield

    try:
        with _context.running(agent) if _has_one_identity() else nullcontext():
            yield step
    except Exception as err:  # a consumer that leaves a generator, a cancellation and an exit are no errors
        _telemetry.fail(span, type(err).__qualname__)
        raise
    finally:
        if span is not None:
            span.end()
