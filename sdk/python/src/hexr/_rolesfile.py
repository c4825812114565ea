"""The file in which `hexrd run` gives each role its own placeholders. The run adds the roles that arrive after its start."""

from __future__ import annotations

import os

from ._spiffe import Declared

PATH = os.environ.get("HEXR_ROLES", "")

roles: dict[str, dict[str, str]] = {}  # placeholders by SPIFFE ID and variable; they stay if the file vanishes
_forbidden = False  # the run is another user's, who gives this process only the environment


def lacks(declared: Declared) -> bool:
    """Whether the run owes the role its placeholders, because they are late or lost. Before it says so, it reads the file again."""
    if not PATH or _has(declared):
        return False
    _read()
    other_agent = bool(roles) and not _has(Declared(declared.tenant, declared.agent))
    return not (_has(declared) or _forbidden or other_agent)


def _has(declared: Declared) -> bool:
    return any(map(declared.matches, roles))


def _read() -> None:
    global roles, _forbidden
    import json  # only programs that may have several roles pay for this import

    try:
        with open(PATH, "rb") as file:
            roles = json.load(file) | roles  # another thread may have read a newer file
    except PermissionError:
        _forbidden = True
    except OSError:  # a child may outlive the run, and logind may clear /dev/shm at a logout
        pass


if PATH:
    _read()
