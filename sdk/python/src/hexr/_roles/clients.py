"""Which role a client acts as."""

from __future__ import annotations

from dataclasses import replace

from .. import _context
from .._spiffe import Declared
from ..errors import InvalidRequestError


class ClientRole:
    """A client created outside named roles follows the running role. One created inside a role keeps it, and role pins one."""

    def __init__(self, tenant: str | None, role: str | None) -> None:
        if role is not None and not (isinstance(role, str) and role):  # pyright: ignore[reportUnnecessaryIsInstance]
            raise InvalidRequestError('role must be a name such as "writer", or None')
        declared, creator = _context.declare(tenant), _context.current()
        self.home = Declared(declared.tenant, declared.agent, role or declared.process)
        self._pinned = role is not None
        self._follows = creator is None or not creator.is_named
        # What the program itself said about the agent. The environment's variables count only outside declarations.
        self._tenant, self._agent = (declared.tenant, creator.name) if creator else (tenant or "", "")

    def now(self) -> Declared:
        """Who the client is for the running code."""
        here, home = _context.here(), self.home
        if here is None or self._pinned or here in _context.sole:
            return home
        running = Declared(here.tenant, here.name, here.role)
        same_agent = self._tenant in ("", here.tenant) and self._agent in ("", here.name)
        if not here.is_named:  # a supervisor may use its roles' clients
            return running if same_agent and not home.agent else home
        if not same_agent:
            return replace(home, barred=(replace(home, process=home.process or "main"), running))
        if self._follows:
            return home.without_role() if here.bare else running
        return home if running == home else replace(running, barred=(home, running))
