"""The placeholders that `hexrd run` gave this program for its brokered keys.

With one identity they are in the environment. With several roles, each role has its own in the file that HEXR_ROLES names.
"""

from __future__ import annotations

from collections.abc import Mapping

from . import _context, _fork, _startup
from ._spiffe import Declared
from .errors import IdentityError


def variables(declared: Declared | None = None) -> Mapping[str, str]:
    """The variables with the placeholders of a role, by default of the running one."""
    if not _startup.ROLES:
        return _startup.ENVIRONMENT
    try:
        return _startup.ROLES[(declared or _context.declare()).choose({role: role for role in _startup.ROLES})]
    except IdentityError:  # outside the roles, `hexrd run` decides whether the environment's placeholders work
        return _startup.ENVIRONMENT


def placeholder(path: str, declared: Declared | None = None) -> str:
    """What a client sends instead of the secret at path, or "" if the role has no placeholder for it."""
    untagged = _startup.PLACEHOLDER + path.replace("/", "~")
    found = (text for text in variables(declared).values() if _named_in(text) == untagged)
    return _allowed(min(found, key=len, default=""), declared)  # a longer one was built from it, as in URL=...?key=$KEY


def variable(name: str, declared: Declared | None = None) -> str:
    """The role's placeholder in a variable, or ""."""
    declared = declared or _context.declare()
    for its in _startup.ROLES.values() if declared.barred else ():  # the variable may stand for another secret in each role
        _allowed(its.get(name, ""), declared)
    return _allowed(variables(declared).get(name, ""), declared)


def _allowed(text: str, declared: Declared | None) -> str:
    """Returns a placeholder, or raises IdentityError where a read of its secret would."""
    declared = declared or _context.declare()
    if text and (declared.process or declared.barred):
        with _fork.no_fork():
            from ._roles.shared import check_placeholder  # it brings ssl

        check_placeholder(_named_in(text).removeprefix(_startup.PLACEHOLDER).replace("~", "/"), declared)
    return text


def _named_in(text: str) -> str:
    """A variable's placeholder without its lead and its role's tag. In a database's URL, it is the end of the password."""
    _, mark, rest = text.partition(_startup.PLACEHOLDER)
    return mark + rest.partition("@")[0].partition("~~")[0]


def any_role_has(name: str) -> bool:
    """Whether the variable is a placeholder for any role. The service's base URL then leads to the broker."""
    return any(_startup.PLACEHOLDER in its.get(name, "") for its in (_startup.ENVIRONMENT, *_startup.ROLES.values()))
