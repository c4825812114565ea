"""Generates the blocking client, src/hexr/_sync, from the asynchronous one, src/hexr/_async.

python scripts/unasync.py
"""

from __future__ import annotations

import re
from pathlib import Path

PACKAGE = Path(__file__).resolve().parent.parent / "src" / "hexr"

WORDS = {
    "async def": "def",
    "async with": "with",
    "async for": "for",
    r"Coroutine\[Any, Any, (\w+)\]": r"\1",
    "Callable, Coroutine,": "Callable,",
    "await ": "",
    "__a(enter|exit|iter|next)__": r"__\1__",
    "aclose": "close",
    "StopAsyncIteration": "StopIteration",
    r"Async([A-Z]\w*)": r"\1",
    "async_hexr_llm": "hexr_llm",
    "async_client": "client",
    "DefaultAsyncHttpxClient": "DefaultHttpxClient",
    "_tasks": "_threads",
    # What only a docstring says.
    "Several event loops, of asyncio or trio, may use it at once": "Safe over threads, fork and spawn",
}
PATTERNS = [(re.compile(rf"(?<!\w){word}" + ("" if word.endswith(" ") else r"(?!\w)")), new) for word, new in WORDS.items()]


def generate() -> dict[Path, str]:
    """What the files of _sync have to hold."""
    files: dict[Path, str] = {}
    for source in sorted((PACKAGE / "_async").glob("*.py")):
        text = source.read_text()
        for pattern, new in PATTERNS:
            text = pattern.sub(new, text)
        files[PACKAGE / "_sync" / source.name] = f"# Generated from _async/{source.name} by scripts/unasync.py.\n{text}"
    return files


if __name__ == "__main__":
    for path, text in generate().items():
        path.write_text(text)
