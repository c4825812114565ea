"""Libraries that the SDK uses only if the program does."""

from __future__ import annotations

import sys
from importlib import import_module
from typing import Any


def module(name: str) -> Any:
    """The module if the program has imported it, or None.

    sys.modules lists a module from the start of its import, so this waits for another thread that is still importing it.
    """
    return import_module(name) if sys.modules.get(name) else None
