"""Objects that may lose their role: frameworks return lazy objects, rebuild agents and take their tools."""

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

_ADVICE = """\
Decorate each tool's function instead, create each model's key inside its role, and run the framework outside any role:
    @hexr_agent(name=..., tenant=..., role=...)
    def my_tool(text: str) -> str: ..."""


def refuse(obj: object) -> None:
    """Raises TypeError unless the object belongs to a tested framework."""
    if not any(_name(cls).startswith(_TESTED) for cls in type(obj).__mro__):
        why = "a framework may run its tools and model as the caller"
        raise TypeError(f"a {_name(type(obj))} object cannot have a role: {why}. {_ADVICE}")


def warn_of_callable(target: object) -> None:
    """Logs one warning for each class of callable objects, unless target is a class or a function."""
    if not inspect.isclass(target) and not _is_function(target):
        _warn_once(_name(type(target)))


def _name(cls: type) -> str:
    return f"{cls.__module__}.{cls.__qualname__}"


def _is_function(target: object) -> bool:
    """Wrappers count. inspect.isroutine is not enough, since it accepts any tool object that has __get__."""
    is_routine = inspect.isroutine(target) and hasattr(target, "__qualname__")
    # A tool of Strands wraps a function too, but the framework calls it through an abstract base class's methods.
    is_wrapper = hasattr(target, "__wrapped__") and not isinstance(type(target), abc.ABCMeta)
    return is_routine or is_wrapper or isinstance(target, functools.partial)


@functools.cache
def _warn_once(name: str) -> None:
    logging.getLogger("hexr").warning(  # warnings.warn would raise under -W error
        "@hexr_agent cannot guarantee the role of a %s object: "
        "only the returned function has the role, and the object is unchanged. %s",
        name,
        _ADVICE,
    )
