"""hexr.redact. release_redact.py runs the recipes for loguru and Sentry."""

from __future__ import annotations

import json
import random
import string
import subprocess
import sys
import textwrap
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from urllib.parse import urlencode

import pytest

from hexr import InvalidRequestError, VaultClient, redact

from .conftest import REPOSITORY

KEY = "sk-proj-" + "".join(random.Random(1).choices(string.ascii_letters, k=156))  # as long as OpenAI's
GONE = "[redacted]"


def recipe(name: str) -> str:
    return (REPOSITORY / f"sdk/python/examples/recipes/redact_{name}.py").read_text()


@pytest.fixture(autouse=True)
def forget() -> Iterator[None]:
    yield
    redact.__init__()


def test_it_keeps_nothing_until_it_is_enabled(vault: VaultClient) -> None:
    vault.put("K", KEY)
    with VaultClient(cache_ttl=3600) as cached:
        cached.get("K")
        with pytest.raises(InvalidRequestError, match=r"hexr.redact.enable\(\)"):
            redact("text")
        redact.enable()
        assert redact(KEY) == KEY
        assert redact(cached.get("K")) == GONE


def test_every_way_to_read_or_put_counts(vault: VaultClient) -> None:
    reads = ["get", "get_bytes", "get_secret", "get_many", "get_secrets"]
    for name in reads:
        vault.put(name, f"<{name}!>")
    vault.put_json("db", {"logins": [{"url": "postgres://ann:pass%40word@db"}]})
    redact.enable()
    for name in reads:
        getattr(vault, name)(name)
        assert redact(f"<{name}!>") == GONE
    vault.get_json("db")
    vault.put("K", "written\n")
    vault.rotate("K", lambda: "generated")
    with pytest.raises(InvalidRequestError):
        vault.put("", "refused")
    assert redact("pass@word written generated refused logins") == f"{GONE} " * 4 + "logins"


def test_escaped_values() -> None:
    redact.enable()
    rng = random.Random(2)
    shows = [str, repr, json.dumps, lambda v: repr(v.encode()), lambda v: json.dumps(repr(v)), lambda v: urlencode({"k": v})]
    for _ in range(100):
        value = "<" + "".join(rng.choices("ABCXYZ'\"\\\n\t /+%é😀\0", k=rng.randint(4, 60))) + ">"
        redact.remember(value)
        for show in shows:
            assert redact(show(value)).removeprefix("k=").strip("b'\"\\") == GONE


def test_cut_indented_overlapping_short_and_binary_values() -> None:
    redact.enable()
    lines, binary = "\n".join(textwrap.wrap(KEY.swapcase(), 41)), bytes(range(240, 256))
    for value in (KEY, lines, "abcdefgh", "efghijkl", "error", "", binary, '"\\ud800 alone"'):
        redact.remember(value)
    assert redact(f"{KEY[:40]}...{KEY[-20:]}") == f"{GONE}...{GONE}"
    assert redact(textwrap.indent(lines, "|")).replace("\n", "") == f"|{GONE}" * 4
    assert redact("abcdefghijkl") == GONE
    assert redact("error: pin='error'") == f"error: pin={GONE}"
    assert redact([binary, repr(binary)]) == [GONE.encode(), f"b'{GONE}'"]


def test_a_nested_event_is_copied() -> None:
    redact.enable()
    redact.remember(KEY)
    other = object()
    event: dict[str, Any] = {KEY: [(KEY, 1, None), {KEY}], "error": ValueError(KEY), "other": other}
    event["self"] = event
    assert redact(event) == {GONE: [(GONE, 1, None), {GONE}], "error": f"ValueError('{GONE}')", "other": other, "self": GONE}
    assert event[KEY] == [(KEY, 1, None), {KEY}]


@pytest.mark.parametrize(("count", "repeats"), [(1001, 1), (9, 1 << 17)])
def test_the_least_recently_used_value_is_dropped(count: int, repeats: int) -> None:
    redact.enable()
    values = [f"v{i:06}v" * repeats for i in range(count)]
    for value in values:
        redact.remember(KEY)
        redact.remember(value)
    assert redact([KEY, values[0][:16], values[-1][:16]]) == [GONE, values[0][:16], GONE]


def test_threads_lose_no_value() -> None:
    def use(value: str) -> str:
        redact.remember(value)
        return redact(value)

    redact.enable()
    with ThreadPoolExecutor(8) as pool:
        assert set(pool.map(use, [f"value-{i:04}" for i in range(500)])) == {GONE}


def test_the_logging_recipe(vault: VaultClient) -> None:
    vault.put("SEARCH_KEY", KEY)
    more = """
key = vault.get("SEARCH_KEY")
logging.getLogger("library").error("%r", {"key": key}, exc_info=ValueError(key))
logging.error("%d", key)
"""
    logged = subprocess.check_output([sys.executable, "-c", recipe("logging") + more], stderr=subprocess.STDOUT, text=True)
    assert logged == f"WARNING:root:searching with {GONE}\nERROR:library:{{'key': '{GONE}'}}\nValueError: {GONE}\n"
