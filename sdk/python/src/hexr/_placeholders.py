"""The placeholders that `hexrd run` gave this program for its brokered keys.

They are in the environment. If the program may have several roles, each role also has its own in `_rolesfile`.
"""

from __future__ import annotations

from collections.abc import Mapping

from . import _context, _rolesfile, _startup
from ._spiffe import Declared
from .errors import IdentityError


def variables(declared: Declared | None = None) -> Mapping[str, str]:
    """The variables with the placeholders of a role, by default of the running one."""
    if not _rolesfile.PATH:
        return _startup.ENVIRONMENT
    declared = declared or _context.declare()
    if _rolesfile.lacks(declared.or_main()) and len(_rolesfile.roles) <= 1:
        return _startup.ENVIRONMENT  # unlike a lone role's own placeholders, these move to main when it arrives
    try:
        role = declared.choose({role: role for role in _rolesfile.roles})
    except IdentityError:  # outside the roles, `hexrd run` decides whether the environment's placeholders work
        return _startup.ENVIRONMENT
    own = _rolesfile.roles[role]
    return own | _reassigned(own) if len(_rolesfile.roles) == 1 else own


def _reassigned(own: Mapping[str, str]) -> dict[str, str]:
    """The variables that name another secret than the run gave them, as after `env OPENAI_API_KEY=$SPARE`.
    Each gets the role's own placeholder for that secret."""
    tagged = {path_of(text): text for text in own.values()}
    changed = {name: text for name, text in _startup.ENVIRONMENT.items() if path_of(text) != path_of(own.get(name, ""))}
    return {name: tagged.get(path_of(text), text) for name, text in changed.items()}


def find(path: str, declared: Declared | None = None) -> str:
    """The role's placeholder for the secret at path, or "". Programs get theirs through `_roles.placeholders`."""
    untagged = _startup.PLACEHOLDER + path.replace("/", "~")
    found = (text for text in variables(declared).values() if _named_in(text) == untagged)
    return min(found, key=len, default="")  # a longer one was built from it, as in URL=https://host/?key=$KEY


def path_of(text: str) -> str:
    """The secret that a variable's placeholder stands for."""
    return _named_in(text).removeprefix(_startup.PLACEHOLDER).replace("~", "/")


def _named_in(text: str) -> str:
    """A variable's placeholder without its lead and its role's tag. In a database's URL, it is the end of the password."""
    _, mark, rest = text.partition(_startup.PLACEHOLDER)
    return mark + rest.partition("@")[0].partition("~~")[0]
