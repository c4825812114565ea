"""Code whose role is in doubt may use only shared secrets.

That is a bare thread, or a role that uses another role's client. Its reads would succeed with the wrong value, or find
nothing, where a role has a secret of its own. Only that role can see so, which is why each role is asked. All of this blocks.
"""

from __future__ import annotations

import contextlib
import functools
from collections.abc import Iterable

from .. import _api, _config, _identity, _rolesfile, _whoami
from .._config import Address
from .._net import cluster, wire
from .._spiffe import Declared, Identity
from .._sync.transport import Transport
from ..errors import AccessDeniedError, IdentityError, NotFoundError

_BARE_THREAD = (
    "this secret belongs to a role, and a thread that a role starts has no role: decorate the thread's function with "
    "@hexr_agent(..., role=...), or use a ThreadPoolExecutor"
)
_OTHER_CLIENT = (
    "this secret belongs to a role, and another role created this client: use the functions of hexr.vault, create the "
    "client outside any role, or pin its role on purpose with VaultClient(role=...)"
)


class SharedOnly:
    """Refuses the secrets of the roles in declared.barred."""

    def __init__(self, declared: Declared, addresses: tuple[Address, ...] = (), timeout: float | None = None) -> None:
        self._declared, self._addresses, self._timeout = declared, addresses, timeout

    def check(self, scope: str | None, paths: Iterable[str] = ()) -> None:
        """Raises IdentityError if scope is a role's or, without a scope, if a role would read its own secret at a path."""
        _api.check_scope(scope)
        roles = self._roles()
        if roles and scope is not None and _is_of_a_role(scope):
            raise self._refusal("")
        for path in paths if scope is None else ():
            if any(self._owns(role, path) for role in roles):
                raise self._refusal(path)

    def _roles(self) -> list[Identity]:
        if wire.local is not None:
            return []
        source = _identity.source()
        source.svid(self._declared, functools.partial(_whoami.ask, asked=self._cluster()))
        roles = [it for it in source.identities() if any(role.matches(it.taken_for) for role in self._declared.barred)]
        agent = Declared(self._declared.tenant, self._declared.agent)
        return [role for role in roles if agent.matches(role.taken_for)] if len(roles) > 1 else []

    def _owns(self, role: Identity, path: str) -> bool:
        transport = Transport(self._cluster(), Declared(role.tenant, role.agent, role.role), self._timeout, _whoami.ask)
        with contextlib.suppress(NotFoundError, AccessDeniedError):  # a blocked role does not stop the others
            return _is_of_a_role(transport.call(_api.scope_of(path)))
        return False

    def _cluster(self) -> cluster.Cluster:
        return cluster.shared(self._addresses or _config.addresses(None))

    def _refusal(self, path: str) -> IdentityError:
        is_bare = self._declared == self._declared.without_role()
        return IdentityError(_BARE_THREAD if is_bare else _OTHER_CLIENT, path=path)


def check_placeholder(path: str, declared: Declared, deadline: float) -> None:
    """Raises IdentityError if the secret is barred, or the process lacks the role. No node sees who asks for a placeholder."""
    if declared.barred:
        SharedOnly(declared).check(None, [path])
    elif wire.local is None and _identity.known(declared) is None:
        _identity.source().svid(declared, _whoami.ask, deadline)


def lacks_placeholders(declared: Declared, deadline: float) -> bool:
    """Whether a role has no placeholders after it was awaited. Those in the environment are a lone role's own."""
    if wire.local is not None:
        return False
    source = _identity.source()
    source.svid(declared, _whoami.ask, deadline)
    is_alone = not _rolesfile.roles and sum(bool(it.role) for it in source.identities()) == 1
    return not is_alone and _rolesfile.lacks(declared)


def _is_of_a_role(scope: str) -> bool:
    return not scope.endswith("*")
