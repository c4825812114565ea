"""Calling a function as a declared agent."""

from __future__ import annotations

import functools
import inspect
import math
import sys
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from typing import Any

from .. import _context
from .._call import Call, Step, wrap
from .._context import Agent
from . import pools, returned


def _without_span(agent: Agent) -> AbstractContextManager[Step]:
    return nullcontext(functools.partial(_context.entered, agent))


def run_as(
    function: Callable[..., Any],
    choose: Callable[[Call], Agent],
    *,
    check: bool,
    may_block: bool = True,
    within: Callable[[Agent], AbstractContextManager[Step]] = _without_span,
) -> Callable[..., Any]:
    """Wraps a function so that each call runs as the agent that choose returns.

    With check, a call first raises IdentityError unless the process has that agent's identity. Without may_block, a
    synchronous call skips a check that would block an event loop, which `langgraph dev` forbids. Any use of a secret
    still checks.
    """

    def checked(call: Call) -> Call:
        if not check:
            return call
        agent = choose(call)
        if may_block or not (_in_event_loop() and _check_waits(agent)):
            check_identity(agent)
        elif agent not in _context.sole:
            pools.install()  # the process may have several roles
        return call

    async def checked_async(call: Call) -> Call:
        if not check or not _check_waits(choose(call)):  # the threads may all be busy: FastAPI shares them
            return checked(call)
        from .._async.arrival import in_role_thread  # it brings asyncio

        with _context.entered(choose(call)):
            declared = _context.declare()
        return await in_role_thread(declared, math.inf, functools.partial(checked, call))

    return wrap(function, checked, checked_async, lambda call: within(choose(call)), returned.from_call)


def as_declared(function: Callable[..., Any], wrapper: Callable[..., Any]) -> Callable[..., Any]:
    """Makes a wrapper fetch secrets as the agent that its function declares, if any, instead of as the caller."""
    agent = _innermost(function)
    return wrapper if agent is None else run_as(wrapper, lambda _: agent, check=False)


def _innermost(function: Any) -> Agent | None:
    if inspect.ismethod(function):
        return _innermost(function.__func__) or _innermost(type(function.__self__))
    own: Agent | None = getattr(function, "__hexr_agent__", None)
    inner = getattr(function, "func" if type(function) is functools.partial else "__wrapped__", None)
    return own if inner is None else _innermost(inner) or own


def check_identity(agent: Agent) -> None:
    """Raises IdentityError unless the process is the agent. This is also where a process learns that it has several roles."""
    from .. import _identity, _whoami
    from .._net import wire

    if wire.local is not None:
        return
    source = _identity.source()
    with _context.entered(agent):
        source.svid(_context.declare(), _whoami.ask)
    identities = source.identities()
    main_may_follow = agent.is_named and source.may_gain_roles
    if len(identities) == 1 and not main_may_follow:
        _context.sole.add(agent)
        return
    _context.sole.clear()
    if main_may_follow or sum(bool(identity.role) for identity in identities) > 1:  # a mesh's SVID is not a role
        pools.install()


def _in_event_loop() -> bool:
    try:
        sys.modules["asyncio"].get_running_loop()
    except (KeyError, AttributeError, RuntimeError):  # AttributeError: another thread is importing it
        return False
    return True


def _check_waits(agent: Agent) -> bool:
    from .. import _identity
    from .._net import wire

    with _context.entered(agent):
        return wire.local is None and not _identity.source().ready(_context.declare())
