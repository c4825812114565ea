"""The agent that the running code is."""

from __future__ import annotations

import os
from collections.abc import Generator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any

from ._spiffe import Declared


@dataclass(frozen=True)
class Agent:
    """What @hexr_agent declares."""

    name: str
    tenant: str
    role: str = ""
    metadata: Mapping[str, Any] = field(default_factory=dict[str, Any], compare=False)


_current: ContextVar[Agent | None] = ContextVar("hexr_agent", default=None)
_running: list[Agent] = []  # in all threads; appending and removing are atomic


def current() -> Agent | None:
    """The agent of this context; in a thread of its own the process's, where that runs one
    agent alone."""
    agent = _current.get()
    if agent is None:
        distinct = set(_running)
        agent = distinct.pop() if len(distinct) == 1 else None
    return agent


def declare(tenant: str | None = None) -> Declared:
    """Who a client says that it is: the running agent, narrowed by what else is said. HEXR_TENANT and HEXR_AGENT_NAME
    count where the program does not say. They only narrow: an SVID decides who the process is."""
    agent, env = current() or Agent("", ""), os.environ.get
    return Declared(tenant or agent.tenant or env("HEXR_TENANT", ""), agent.name or env("HEXR_AGENT_NAME", ""), agent.role)


def is_here(agent: Agent) -> bool:
    """Whether this very context runs as that agent already."""
    return _current.get() == agent


@contextmanager
def entered(agent: Agent) -> Generator[None]:
    """Runs the body as that agent."""
    before = _current.get()
    _current.set(agent)
    try:
        yield
    finally:
        _current.set(before)


@contextmanager
def running(agent: Agent) -> Generator[None]:
    """Counts the agent among those of the process, for the threads that it starts."""
    _running.append(agent)
    try:
        yield
    finally:
        _running.remove(agent)
