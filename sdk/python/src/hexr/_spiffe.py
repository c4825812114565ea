"""SPIFFE IDs of agents and nodes, and which of a process's SVIDs is meant."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from dataclasses import dataclass, replace

from .errors import IdentityError

_AGENT = re.compile(r"spiffe://([a-z0-9._-]+)/agent/([^/]+)/([^/]+)/([^/]+)")
_NODE = re.compile(r"/hexr/node/[A-Za-z0-9._-]+")

# A project of the dev cluster has one agent for each environment, such as dev/shop and dev/shop-live. `hexrd run` lists them.
_PROJECT_AGENTS = [tuple(it.split("/")) for it in os.environ.get("HEXR_PROJECT_AGENTS", "").split(",") if it.count("/") == 1]

MISMATCH = "this process is not the agent that it declares"


def trust_domain(spiffe_id: str) -> str:
    return spiffe_id.removeprefix("spiffe://").partition("/")[0]


def is_node(spiffe_id: str, domain: str) -> bool:
    """Whether it is a hexrd node of exactly that trust domain."""
    prefix = f"spiffe://{domain}"
    return spiffe_id.startswith(prefix + "/") and _NODE.fullmatch(spiffe_id[len(prefix) :]) is not None


def says_itself(spiffe_id: str, domain: str) -> bool:
    """Whether it has one of hexrd's own forms in the cluster's trust domain, which no identity
    rule changes."""
    return spiffe_id.startswith((f"spiffe://{domain}/agent/", f"spiffe://{domain}/hexr/"))


@dataclass(frozen=True)
class Identity:
    """Who the cluster takes a process for: `str()` is TENANT/AGENT/ROLE."""

    spiffe_id: str  # of the SVID
    taken_for: str  # what an identity rule takes that for; else the same

    @property
    def tenant(self) -> str:
        """Empty, as the next two, where it is no agent."""
        return self._part(1)

    @property
    def agent(self) -> str:
        return self._part(2)

    @property
    def role(self) -> str:
        """The role within the agent, such as main."""
        return self._part(3)

    def _part(self, number: int) -> str:
        parts = _AGENT.fullmatch(self.taken_for)
        return parts[number + 1] if parts else ""

    def __str__(self) -> str:
        return f"{self.tenant}/{self.agent}/{self.role}" if self.agent else self.taken_for


@dataclass(frozen=True)
class Declared:
    """What a program says that it is; empty parts are not declared."""

    tenant: str = ""
    agent: str = ""
    process: str = ""
    spiffe_id: str = ""  # exactly this one, whatever it is taken for
    barred: tuple[Declared, ...] = ()  # the roles whose own secrets this code may not use

    def __str__(self) -> str:
        return "/".join(part or "*" for part in (self.tenant, self.agent, self.process))

    def without_role(self) -> Declared:
        """The same agent, limited to what all of its roles share."""
        return Declared(self.tenant, self.agent, barred=(Declared(self.tenant, self.agent),))

    def or_main(self) -> Declared:
        """The role that this code should have: the declared one, or else main."""
        return self if self.process else replace(self, process="main")

    def names_agent(self) -> bool:
        return bool(self.tenant or self.agent or self.process)

    def matches(self, taken_for: str) -> bool:
        if not self.names_agent():
            return True
        parts = _AGENT.fullmatch(taken_for)
        if parts is None or self.process not in ("", parts[4]):
            return False
        own = (parts[2], parts[3])
        names = _PROJECT_AGENTS if own in _PROJECT_AGENTS else [own]
        return any(self.tenant in ("", tenant) and self.agent in ("", agent) for tenant, agent in names)

    def choose(self, taken_for: Mapping[str, str]) -> str:
        """The one ID that is taken for what matches. IdentityError for none, and for several."""
        found = sorted(taken_for.values())
        matching = [name for name in found if self.matches(name)]
        if len(matching) > 1:  # code without a role is the main process, unless it could be another agent's
            roles = {name for name in matching if _AGENT.fullmatch(name)}
            if self.agent or len({name.rpartition("/")[0] for name in roles}) == 1:
                matching = sorted(name for name in roles if name.endswith("/main")) or matching
        if self.spiffe_id:
            return self.spiffe_id
        if len(matching) == 1:
            return next(i for i, name in taken_for.items() if name == matching[0])
        if matching:
            raise IdentityError(
                "this process has several matching SVIDs: declare the agent with @hexr_agent(name=, tenant=, "
                "role=). A new thread needs its own declaration. "
                "Code without a role needs the identity TENANT/AGENT/main",
                declared=str(self),
                found=matching,
            )
        raise IdentityError(MISMATCH, declared=str(self), found=found)
