"""What to do instead of a get or put of a hidden key."""

from __future__ import annotations

import re

from . import _placeholders
from .errors import HexrError


def advise(err: HexrError, method: str, path: str) -> HexrError:
    """Adds the line that works to a node's refusal. It names the path, so it is a note and not part of the message."""
    if (method, err.reason) == ("GET", "BROKERED"):
        err.add_note(f'this key is hidden: give your client its placeholder, `vault.provider("{path}")()`')
        if not _placeholders.find(path):
            variable = re.sub(r"\W", "_", path).upper()
            err.add_note(f"this process has none yet: start it with `hexrd run --env {variable}={path} -- ...`")
    elif (method, err.reason) == ("PUT", "DENIED") and _placeholders.find(path):
        err.add_note(
            f"this key is already stored and hidden, so remove this put. To replace the key, run `hexrd put {path}` "
            "in the project's directory, with --scope ROLE if it is a role's own"
        )
    return err
