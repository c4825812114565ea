"""@hexr_agent: which agent a function or class is."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable, Generator
from contextlib import contextmanager, nullcontext
from typing import Any, TypeVar, cast

from . import _context, _telemetry
from ._call import Call, Step, wrap
from ._context import Agent

F = TypeVar("F", bound=Callable[..., Any])


def hexr_agent(name: str, tenant: str, role: str | None = None, **metadata: Any) -> Callable[[F], F]:
    """Declares that a function, a coroutine function, a generator or a class is an agent.

        @hexr_agent(name="my-agent", tenant="acme")
        def main():
            key = VaultClient().get("OPENAI_API_KEY")

    When it is called, a node must take the process's SVID for that agent's (and, with ``role``, that of
    this process of it): IdentityError otherwise. ``VaultClient()`` in it uses that
    SVID, and the call is a span ``invoke_agent NAME``. What else is given (resources, regions,
    description, ...) is kept in ``__hexr_agent__.metadata``. Of several identities of the process it takes its own.
    """
    agent = Agent(name, tenant, role or "", metadata)

    def decorate(target: F) -> F:
        wrapped: Any = _class(agent, target) if inspect.isclass(target) else _wrap(agent, target)
        wrapped.__hexr_agent__ = agent
        return cast(F, wrapped)

    return decorate


def _check(agent: Agent) -> None:
    from . import _identity, _whoami, _wire

    if _wire.local is None:
        with _context.entered(agent):
            _identity.source().svid(_context.declare(), _whoami.ask)


def _check_waits(agent: Agent) -> bool:
    from . import _identity, _wire

    with _context.entered(agent):
        return _wire.local is None and not _identity.source().ready(_context.declare())


def _has_one_identity() -> bool:
    """Only then may a new thread count as the agent that runs. With several, it could be working for any of them."""
    from . import _identity

    return _identity.known(_identity.ANYBODY) is not None


def _wrap(agent: Agent, function: Callable[..., Any], *, check: bool = True) -> Callable[..., Any]:
    """The function as the agent."""

    def checked(call: Call) -> Call:
        if check:
            _check(agent)
        return call

    async def checked_async(call: Call) -> Call:
        if not check or not _check_waits(agent):  # the threads may all be busy: FastAPI shares them
            return checked(call)
        from . import _tasks  # it brings asyncio

        await _tasks.in_thread(_check, agent)
        return call

    return wrap(function, checked, checked_async, functools.partial(_as, agent))


def _class(agent: Agent, cls: type[Any]) -> type[Any]:
    """The identity is checked when an object is made, or a static or class method is called. Public methods run as the agent."""
    members = cast(dict[str, object], dict(vars(cls)))
    for name, member in members.items():
        if name.startswith("_") and name != "__call__":
            continue
        if inspect.isfunction(member):
            setattr(cls, name, _wrap(agent, member, check=False))
        elif isinstance(member, (classmethod, staticmethod)):  # no object was made, so these check the identity themselves
            method: Any = cast(Any, member)
            setattr(cls, name, type(method)(_wrap(agent, method.__func__)))

    @functools.wraps(cls.__init__)
    def inherited(self: Any, *args: Any, **kwargs: Any) -> None:
        super(cls, self).__init__(*args, **kwargs)  # in a subclass, that need not be a base of cls

    cls.__init__ = _wrap(agent, cls.__init__ if "__init__" in members else inherited)
    return cls


@contextmanager
def _as(agent: Agent) -> Generator[Step]:
    """One call of the agent, with a span unless the agent calls itself. Its steps run as the agent, in that span."""
    attributes = {"gen_ai.operation.name": "invoke_agent", "gen_ai.agent.name": agent.name}
    span = None if _context.is_here(agent) else _telemetry.start(f"invoke_agent {agent.name}", attributes)
    in_span = _telemetry.Active(span)

    @contextmanager
    def step() -> Generator[None]:
        with _context.entered(agent), in_span:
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
