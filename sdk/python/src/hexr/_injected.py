"""The values that a decorator injects. They work as a str or as bytes, but error reports do not show them.

Sentry, Rich, loguru and pytest print a frame's variables with repr, so only repr is redacted.
"""

from __future__ import annotations

from typing import Any, SupportsIndex

from ._secret import REDACTED


class InjectedStr(str):
    """A secret's text. ``str(value)``, a copy and an unpickled value are plain strings."""

    __slots__ = ()

    def __repr__(self) -> str:
        return REDACTED

    def __getitem__(self, key: SupportsIndex | slice) -> str:
        """Rich shortens a long value first, and prints the repr of that slice."""
        part = super().__getitem__(key)
        return InjectedStr(part) if isinstance(key, slice) else part

    def __reduce_ex__(self, protocol: SupportsIndex) -> tuple[Any, ...]:
        return str, (str(self),)


class InjectedBytes(bytes):
    """The same for bytes."""

    __slots__ = ()

    def __repr__(self) -> str:
        return REDACTED

    __str__ = __repr__  # the str of bytes is their repr

    def __getitem__(self, key: SupportsIndex | slice) -> Any:
        part = super().__getitem__(key)
        return InjectedBytes(part) if isinstance(part, bytes) else part

    def __reduce_ex__(self, protocol: SupportsIndex) -> tuple[Any, ...]:
        return bytes, (bytes(self),)
