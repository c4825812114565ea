"""hexr.redact, which removes the values that this process has handled from logs and events."""

from __future__ import annotations

import contextlib
from collections import OrderedDict
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, cast

from .errors import InvalidRequestError

if TYPE_CHECKING:
    from ._printed import Printed


REDACTED = "[redacted]"

_MAX_VALUES = 1000
_MAX_BYTES = 16 << 20
_MAX_DEPTH = 100
_COLLECTIONS: tuple[Any, ...] = (list, tuple, set, frozenset)


class Redactor:
    """Removes secret values from a text or a nested event.

        hexr.redact.enable()                # before the program reads a secret
        key = vault.get("SEARCH_KEY")
        hexr.redact(f"sent {key}")          # "sent [redacted]"

    It knows the values that any client or role of this process has read or put since enable(). It keeps the 1,000 most
    recently used, within 16 MiB. It takes no lock, so threads, signal handlers and forked children may all call it.
    """

    def __init__(self) -> None:
        self._printed: type[Printed] | None = None  # set by enable, so that other programs don't pay for its imports
        self._known: OrderedDict[bytes, Printed] = OrderedDict()  # the least recently used first

    def enable(self) -> None:
        """Starts to keep values in memory. Further calls have no effect."""
        from ._printed import Printed

        self._printed = Printed

    def __call__[T](self, data: T, hint: object = None, /) -> T:
        """Returns a copy of data with ``[redacted]`` instead of each value.

        data: a str or bytes, or mappings, lists, tuples and sets of them, which become the built-in types. Any other
            object whose repr or str shows a value is replaced by its redacted repr.
        hint: ignored, so that this can be Sentry's ``before_send``.

        Raises InvalidRequestError before enable(), when it could remove nothing.
        """
        if self._printed is None:
            del data, hint  # no traceback through here shows them
            raise InvalidRequestError("call hexr.redact.enable() when the program starts, before it reads a secret")
        return cast(T, _copy(data, list(self._known.values()), ()))

    def remember(self, value: str | bytes) -> None:
        """Adds a value that the program got elsewhere, as from os.environ. It has no effect before enable()."""
        if self._printed is None:
            return
        value = value.encode(errors="surrogateescape") if isinstance(value, str) else bytes(value)
        with contextlib.suppress(KeyError):
            self._known.move_to_end(value)
            return
        self._known[value] = self._printed(value)
        while len(known := list(self._known.values())) > 1 and (
            len(known) > _MAX_VALUES or sum(printed.size for printed in known) > _MAX_BYTES
        ):
            with contextlib.suppress(KeyError):  # other threads evict too
                self._known.popitem(last=False)


def _copy(data: Any, known: list[Printed], parents: tuple[int, ...]) -> Any:
    if data is None or isinstance(data, bool):
        return data
    if isinstance(data, str):
        return _text(data, known)
    if isinstance(data, (bytes, bytearray)):
        return _text(data.decode(errors="surrogateescape"), known).encode(errors="surrogateescape")
    if id(data) in parents or len(parents) > _MAX_DEPTH:
        return REDACTED
    parents = (*parents, id(data))
    for kind in _COLLECTIONS:
        if isinstance(data, kind):
            return kind(_copy(item, known, parents) for item in data)
    if isinstance(data, Mapping):
        return dict(_copy(item, known, parents) for item in list(cast("Mapping[object, object]", data).items()))
    return _object(data, known)


def _object(data: object, known: list[Printed]) -> object:
    try:
        shown = repr(data), str(data)
    except Exception:  # it can't be checked
        return REDACTED
    return data if all(_text(text, known) == text for text in shown) else _text(shown[0], known)


def _text(text: str, known: list[Printed]) -> str:
    """Finds all values before it replaces any, because they may overlap."""
    kept: list[str] = []
    done = 0
    for start, end in sorted(span for printed in known for span in printed.find(text)):
        if start >= done:
            kept += text[done:start], REDACTED
        done = max(done, end)
    return "".join(kept) + text[done:] if kept else text


redact = Redactor()
