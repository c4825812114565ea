"""Decorating an object that may lose its role logs a warning. These tests run under -W error, like all others."""

from __future__ import annotations

import abc
import copy
import functools

import pytest

from hexr import vault

from .crew import as_researcher, as_writer, who


@pytest.mark.parametrize(
    ("name", "members", "why"),
    [
        ("Plain", {}, "as the caller"),
        ("Own", {"__module__": "agents.agent"}, "as the caller"),
        ("Callable", {"__call__": who}, "the object is unchanged"),
        ("Descriptor", {"__call__": who, "__get__": who}, "the object is unchanged"),
    ],
)
def test_one_warning_for_each_class(
    caplog: pytest.LogCaptureFixture, name: str, members: dict[str, object], why: str
) -> None:
    cls = type(name, (), members)
    as_researcher(copy.copy(as_writer(cls())))
    as_researcher(cls())

    (record,) = caplog.records
    assert (record.name, record.levelname) == ("hexr", "WARNING")
    for part in (f".{name} object", why, "role=...)\n    def "):
        assert part in record.message


def test_functions_their_wrappers_and_classes_draw_none(caplog: pytest.LogCaptureFixture) -> None:
    class Retrying:
        __call__ = run = who

    wrappers = [functools.partial(who), functools.cache(who), staticmethod(who), functools.wraps(who)(Retrying())]
    for target in (who, print, str.upper, Retrying().run, vault.provider("WHO"), as_researcher(who), *wrappers, Retrying):
        as_writer(target)
    assert not caplog.records


def test_a_tool_that_wraps_a_function_draws_one(caplog: pytest.LogCaptureFixture) -> None:
    tool = type("StrandsTool", (abc.ABC,), {"__call__": who})()
    as_writer(functools.wraps(who)(tool))
    assert "StrandsTool object" in caplog.text
