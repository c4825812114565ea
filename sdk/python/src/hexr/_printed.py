"""The forms in which a secret value shows in a log: escaped, cut off, or taken apart."""

from __future__ import annotations

import contextlib
import json
import re
import sys
from collections.abc import Iterator
from typing import Any, cast
from urllib.parse import quote, quote_plus, unquote

_SHORTEST = 6  # characters; a shorter value, such as "1" or "error", is also part of ordinary lines and events
_FRAGMENT = 16  # characters that identify a value's start, end or line
_PASSWORD = re.compile(r"[\w+.-]+://[^:/]*:([^/]+)@")  # urlsplit would keep the value in its cache


class Printed:
    """Finds one value in texts. Its repr shows nothing of the value. size is the memory that it keeps, in bytes."""

    def __init__(self, value: bytes) -> None:
        forms = {form for part in set(_parts(value.decode(errors="surrogateescape"))) if part for form in _forms(part)}
        self._forms = [(form, form[:_FRAGMENT], form[-_FRAGMENT:]) for form in forms]
        self.size = len(value) + sum(sys.getsizeof(item) for entry in self._forms for item in (entry, *entry))

    def find(self, text: str) -> Iterator[tuple[int, int]]:
        """The start and end of each match. Either end of a value counts, because loguru and pytest shorten long locals."""
        for form, head, tail in self._forms:
            if head in text:
                yield from _prefixes(form, text)
            if tail in text:
                yield from ((len(text) - end, len(text) - start) for start, end in _prefixes(form[::-1], text[::-1]))


def _prefixes(form: str, text: str) -> Iterator[tuple[int, int]]:
    """Where the text has the form, or at least its first _FRAGMENT characters."""
    head, end = form[:_FRAGMENT], 0
    while (start := text.find(head, max(0, end - len(head) + 1))) >= 0:
        end, limit = start + len(head), min(len(text), start + len(form))
        while end < limit and text[end] == form[end - start]:
            end += 1
        yield start, end
    # A value that repeats its own start can begin inside one of those matches.
    end = 0
    while (start := text.find(form, end)) >= 0:
        yield start, (end := start + len(form))


def _parts(value: str) -> Iterator[str]:
    """The value, and what programs take out of it: the strings of JSON, lines, and a URL's password."""
    texts = [value]
    with contextlib.suppress(ValueError, RecursionError):
        texts += _strings(json.loads(value))
    for text in texts:
        yield text.strip()
        yield from (line for line in map(str.strip, text.splitlines()) if len(line) >= _FRAGMENT)
        if url := _PASSWORD.match(text):
            yield from (url[1], unquote(url[1]))


def _strings(document: Any) -> Iterator[str]:
    if isinstance(document, str):
        yield document
    elif isinstance(document, dict):
        yield from _strings(list(cast("dict[str, Any]", document).values()))
    elif isinstance(document, list):
        for item in cast("list[object]", document):
            yield from _strings(item)


def _forms(part: str) -> set[str]:
    if len(part) < _SHORTEST:
        return {repr(part)}  # as a traceback shows a local
    forms = _escaped(part)
    with contextlib.suppress(UnicodeEncodeError):  # JSON allows any lone surrogate
        raw = part.encode(errors="surrogateescape")
        forms |= {repr(raw)[2:-1], quote(raw), quote(raw, safe=""), quote_plus(raw)}
    return {twice for once in forms for twice in _escaped(once)}  # a JSON log escapes a repr again


def _escaped(text: str) -> set[str]:
    return {
        text,
        repr(text)[1:-1],
        repr('"' + text)[2:-1],  # inside a string with both kinds of quotes
        json.dumps(text)[1:-1],
        json.dumps(text, ensure_ascii=False)[1:-1],
    }
