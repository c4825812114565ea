"""An object that may lose its role is refused, or draws a warning if it is callable. These tests run under -W error."""

from __future__ import annotations

import abc
import copy
import functools

import pytest

from hexr import vault

from .crew import as_researcher, as_writer, who


@pytest.mark.parametrize("module", ["pydantic_ai.agent", "agents.agent", "__main__"])
def test_an_object_of_an_unknown_framework_is_refused(caplog: pytest.LogCaptureFixture, module: str) -> None:
    cls = type("Own", (), {"__module__": module})
    obj = cls()
    with pytest.raises(TypeError, match=f"{module}.Own object cannot have a role.*Decorate each tool's function"):
        as_writer(obj)
    assert type(obj) is cls and not vars(obj) and not caplog.records


@pytest.mark.parametrize(
    ("name", "members"), [("Callable", {"__call__": who}), ("Descriptor", {"__call__": who, "__get__": who})]
)
def test_one_warning_for_each_class(caplog: pytest.LogCaptureFixture, name: str, members: dict[str, object]) -> None:
    cls = type(name, (), members)
    as_researcher(copy.copy(as_writer(cls())))
    as_researcher(cls())

    (record,) = caplog.records
    assert (record.name, record.levelname) == ("hexr", "WARNING")
    for part in (f".{name} object", "the object is unchanged", "role=...)\n    def "):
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
