"""The agent that the running code is."""

from __future__ import annotations

import os
from collections.abc import Generator, Mapping
from contextlib import AbstractContextManager, contextmanager, suppress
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
    bare: bool = field(default=False, repr=False)  # marks a thread that this role started, which itself declares nothing
    owner: int = field(default=0, repr=False, compare=False)  # id of the object whose method has this declaration

    @property
    def is_named(self) -> bool:
        return self.role not in ("", "main")

    def portable(self) -> Agent:
        """A copy with only the metadata that the SDK reads, since the rest may not pickle."""
        resources = self.metadata.get("resources")
        kept = resources if resources is None or isinstance(resources, str) else list(resources)
        return Agent(self.name, self.tenant, self.role, {"resources": kept}, self.bare)


_current: ContextVar[Agent | None] = ContextVar("hexr_agent", default=None)
_running: list[Agent] = []  # in all threads; appending and removing are atomic

sole: set[Agent] = set()  # declarations that turned out to mean the process's only identity, so no role can be confused


def here() -> Agent | None:
    """The declaration of this very context, or the mark of a bare thread."""
    return _current.get()


def named_role() -> Agent | None:
    """The running role unless it is main, for a provider to keep."""
    agent = _current.get()
    return agent.portable() if agent and agent.is_named and not agent.bare else None


def current() -> Agent | None:
    """The agent of this context; in a thread of its own the process's, where that runs one
    agent alone."""
    agent = _current.get()
    if agent is None or agent.bare:
        distinct = set(_running)
        agent = distinct.pop() if len(distinct) == 1 else None
    return agent


def declare(tenant: str | None = None) -> Declared:
    """Who a client says that it is: the running agent, narrowed by what else is said. HEXR_TENANT and HEXR_AGENT_NAME
    count where the program does not say. They only narrow: an SVID decides who the process is."""
    agent, env = current() or Agent("", ""), os.environ.get
    declared = Declared(
        tenant or agent.tenant or env("HEXR_TENANT", ""), agent.name or env("HEXR_AGENT_NAME", ""), agent.role
    )
    return declared.without_role() if (mark := _current.get()) and mark.bare else declared


def entered(agent: Agent | None) -> AbstractContextManager[None]:
    """Runs the body as that agent."""
    return Setting(_current, agent)


class Setting:
    """Sets a context variable for the body of `with`."""

    def __init__(self, variable: ContextVar[Agent | None], agent: Agent | None) -> None:
        self._variable, self._agent = variable, agent

    def __enter__(self) -> None:
        self._token = self._variable.set(self._agent)

    def __exit__(self, *error: object) -> None:
        with suppress(ValueError):  # an abandoned coroutine is closed in any context, whose role must not change
            self._variable.reset(self._token)


@contextmanager
def running(agent: Agent) -> Generator[None]:
    """Counts the agent among those of the process, for the threads that it starts."""
    _running.append(agent)
    try:
        yield
    finally:
        with suppress(ValueError):  # identities_changed came first
            _running.remove(agent)


def identities_changed() -> None:
    """Forgets what was true only while the process had one identity."""
    sole.clear()
    _running.clear()
