"""Which of a listing's paths a get would find."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple


class Entry(NamedTuple):
    """A secret in one scope."""

    path: str
    by_provisioner: bool
    live: bool  # neither deleted, nor is its current version destroyed


def live_paths(entries: Iterable[Entry]) -> list[str]:
    """Nodes list a path once per scope, the narrowest first. A get takes the first that a provisioner put, or else the first,
    even if that one has no value."""
    found: dict[str, Entry] = {}
    for entry in entries:
        if entry.path not in found or (entry.by_provisioner and not found[entry.path].by_provisioner):
            found[entry.path] = entry
    return sorted(path for path, entry in found.items() if entry.live)
