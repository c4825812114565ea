"""Warns of decorated objects that may lose their role: frameworks return lazy objects, rebuild agents and take their tools."""

from __future__ import annotations

import abc
import functools
import inspect
import logging

# How the names of the tested frameworks' classes start. LangGraph's compiled graphs derive from LangChain's classes.
_TESTED = (
    "crewai.",
    "autogen_agentchat.",
    "autogen_core.",
    "langchain_core.",
    # The OpenAI Agents SDK. Many programs have a package of their own called agents.
    "agents.agent.AgentBase",
    "agents.guardrail.",
    "agents.lifecycle.",
    "agents.models.interface.",
    "agents.tool.FunctionTool",
    "agents.tool.CustomTool",
    "agents.tool_guardrails.",
)

_WARNING = """\
@hexr_agent cannot guarantee the role of a %s object: %s. \
Decorate each tool's function instead, create each model's key inside its role, and run the framework outside any role:
    @hexr_agent(name=..., tenant=..., role=...)
    def my_tool(text: str) -> str: ..."""


def warn(target: object) -> None:
    """Logs one warning for each class, unless target is a class, a function or an object of a tested framework."""
    names = [f"{cls.__module__}.{cls.__qualname__}" for cls in type(target).__mro__]
    if callable(target):
        if not inspect.isclass(target) and not _is_function(target):
            _warn_once(names[0], "only the returned function has the role, and the object is unchanged")
    elif not any(name.startswith(_TESTED) for name in names):
        _warn_once(names[0], "a framework may run its tools and model as the caller")


def _is_function(target: object) -> bool:
    """Wrappers count. inspect.isroutine is not enough, since it accepts any tool object that has __get__."""
    is_routine = inspect.isroutine(target) and hasattr(target, "__qualname__")
    # A tool of Strands wraps a function too, but the framework calls it through an abstract base class's methods.
    is_wrapper = hasattr(target, "__wrapped__") and not isinstance(type(target), abc.ABCMeta)
    return is_routine or is_wrapper or isinstance(target, functools.partial)


@functools.cache
def _warn_once(name: str, why: str) -> None:
    logging.getLogger("hexr").warning(_WARNING, name, why)  # warnings.warn would raise under -W error
