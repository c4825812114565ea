"""Hands out placeholders. Both functions raise IdentityError where a read of the secret would."""

from __future__ import annotations

from .. import _context, _fork, _placeholders, _startup
from .._spiffe import Declared


def placeholder(path: str, declared: Declared | None = None) -> str:
    """What a client sends instead of the secret at path, or "" if the role has no placeholder for it."""
    declared = declared or _context.declare()
    return _allowed(_placeholders.find(path, declared), declared)


def variable(name: str, declared: Declared | None = None) -> str:
    """The role's placeholder in a variable, or ""."""
    declared = declared or _context.declare()
    for its in _startup.ROLES.values() if declared.barred else ():  # the variable may stand for another secret in each role
        _allowed(its.get(name, ""), declared)
    return _allowed(_placeholders.variables(declared).get(name, ""), declared)


def _allowed(text: str, declared: Declared) -> str:
    if text and (declared.process or declared.barred):
        with _fork.no_fork():
            from .shared import check_placeholder  # it brings ssl

        check_placeholder(_placeholders.path_of(text), declared)
    return text
