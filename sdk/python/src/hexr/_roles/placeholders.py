"""Hands out placeholders. That raises IdentityError where a read of the secret would, and waits for a late role as a read does."""

from __future__ import annotations

import math

from .. import _context, _fork, _placeholders, _rolesfile
from .._spiffe import Declared
from ..errors import IdentityError

_LACKING = (
    "`hexrd run` has given this role no placeholders: restart it. The file in HEXR_ROLES is missing, or the run could not "
    "add the role. For a missing file, set XDG_RUNTIME_DIR to a writable directory that outlasts a logout"
)


def placeholder(path: str, declared: Declared | None = None, deadline: float = math.inf) -> str:
    """What a client sends instead of the secret at path, or "" if the role has no placeholder for it."""
    declared = declared or _context.declare()
    lacking = _still_lacking(declared, deadline)
    return _allowed(_placeholders.find(path, declared), declared, lacking, deadline)


def variable(name: str, declared: Declared | None = None, deadline: float = math.inf) -> str:
    """The role's placeholder in a variable, or ""."""
    declared = declared or _context.declare()
    lacking = _still_lacking(declared, deadline)
    for its in _rolesfile.roles.values() if declared.barred else ():  # it may stand for another secret in each role
        _allowed(its.get(name, ""), declared, lacking, deadline)
    return _allowed(_placeholders.variables(declared).get(name, ""), declared, lacking, deadline)


def may_wait(declared: Declared) -> bool:
    """Whether the role may be late, so that a coroutine must get its placeholders in a thread."""
    with _fork.no_fork():
        from .. import _identity
        from .._net import wire  # it brings ssl

    return bool(declared.process) and wire.local is None and not _identity.source().ready(declared)


def _still_lacking(declared: Declared, deadline: float) -> bool:
    """Waits for a declared role's own placeholders, and reports whether that was in vain."""
    if not declared.process or not _rolesfile.lacks(declared):
        return False
    with _fork.no_fork():
        from .shared import lacks_placeholders  # it brings ssl

    return lacks_placeholders(declared, deadline)


def _allowed(text: str, declared: Declared, lacking: bool, deadline: float) -> str:
    if not text:
        return ""
    if lacking:  # the text is the environment's, and its requests would be another role's
        raise IdentityError(_LACKING)
    if declared.process or declared.barred:
        with _fork.no_fork():
            from .shared import check_placeholder  # it brings ssl

        check_placeholder(_placeholders.path_of(text), declared, deadline)
    return text
