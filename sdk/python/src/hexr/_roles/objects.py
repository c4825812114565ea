"""An object gets a role by moving into a subclass that has it, so that a framework's copies have the role too."""

from __future__ import annotations

import copy
import functools
import inspect
import types
import weakref
from typing import Any

from .. import _context
from .._context import Agent
from . import classes, untested
from .calls import run_as

_declared: weakref.WeakValueDictionary[int, object] = weakref.WeakValueDictionary()  # by id; their copies are not here


def declare(obj: object, agent: Agent) -> None:
    """Gives an object the role, in place. Only a copy may get another role later."""
    kind: Any = type(obj)
    if hasattr(kind, "__get__"):
        raise TypeError("put @hexr_agent below @property, @classmethod and similar decorators")
    untested.refuse(obj)
    if _was_moved(obj) and kind.__hexr_agent__ != agent and (id(obj) in _declared or not kind.__weakrefoffset__):
        raise TypeError("this object already has another role: create one for each role")
    if _derives(kind, _AGENT):
        _check_model(vars(obj)["model"], agent)
    _move(obj, agent)
    if kind.__weakrefoffset__:
        _declared[id(obj)] = obj


def _was_moved(obj: object) -> bool:
    return "__hexr_base__" in vars(type(obj))


def _move(obj: object, agent: Agent) -> Any:
    base = vars(type(obj)).get("__hexr_base__", type(obj))
    try:
        object.__setattr__(obj, "__class__", _subclass(base, agent, repr(agent.metadata.get("resources"))))
    except TypeError as err:
        raise TypeError(f"a {base.__name__} cannot have a role: decorate each agent, tool or function") from err
    if field := _called_field(base):
        setattr(obj, field, getattr(obj, field))
    return obj


@functools.lru_cache(1024)
def _subclass(base: type, agent: Agent, resources: str) -> Any:
    """resources is only part of the cache's key, since Agents compare equal whatever their metadata."""
    body = {"__module__": base.__module__, "__qualname__": base.__qualname__, "__doc__": base.__doc__, "__slots__": ()}
    cls: Any = types.new_class(base.__name__, (base,), exec_body=lambda namespace: namespace.update(body))
    cls.__hexr_agent__, cls.__hexr_base__ = agent, base
    adapt(cls)
    _cover_parts(cls, agent)
    classes.cover(cls, agent, check=True)
    return cls


# Frameworks take these objects apart: `|` and add_node keep only a chain's steps, and converters only a tool's function.

_PARTS = {
    "langchain_core.runnables.base.RunnableSequence": ("first", "middle", "last"),
    "langchain_core.tools.base.BaseTool": ("func", "coroutine"),
    "crewai.tools.base_tool.Tool": ("func",),
}


def _cover_parts(cls: Any, agent: Agent) -> None:
    """Gives the parts the role when they are read. The stored ones stay as they are, since other roles may share them."""
    fields = {field for name, its in _PARTS.items() if _derives(cls, name) for field in its}
    get = cls.__getattribute__

    def with_role(part: Any) -> Any:
        if part.__class__ is list:
            return [with_role(step) for step in part]
        if part is None or hasattr(part.__class__, "__hexr_cover__"):
            return part
        if hasattr(part, "with_config"):
            return _move(part.with_config(), agent)  # a new step that calls the original
        return run_as(part, lambda _: agent, check=True)

    def __getattribute__(self: object, name: str) -> Any:
        return with_role(get(self, name)) if name in fields else get(self, name)

    if fields:
        cls.__getattribute__ = __getattribute__


# In the OpenAI Agents SDK, agents and tools are mostly data. A runner calls an agent's model and a tool's invoker.

_AGENT = "agents.agent.Agent"
_CALLED_FIELDS = {_AGENT: "model", "agents.tool.FunctionTool": "on_invoke_tool", "agents.tool.CustomTool": "on_invoke_tool"}


def _derives(cls: type, name: str) -> bool:
    return any(f"{base.__module__}.{base.__name__}" == name for base in cls.__mro__)


def _called_field(cls: type) -> str:
    return next((field for name, field in _CALLED_FIELDS.items() if _derives(cls, name)), "")


def adapt(cls: Any) -> None:
    """Makes a class of the Agents SDK pass its role on to what the runner calls. It leaves other classes alone."""
    if not (field := _called_field(cls)):
        return
    set_attribute, get_tools = cls.__setattr__, getattr(cls, "get_all_tools", None)

    def __setattr__(self: Any, name: str, value: object) -> None:
        """Wraps when the field is set, not when it is read: the runner checks that an invoker stays the same object."""
        if name == field and self.__hexr_cover__.is_needed():
            if name == "model" and _was_moved(self):
                _check_model(value, self.__hexr_agent__)
            value = _with_role(value, self.__hexr_agent__)
        set_attribute(self, name, value)

    cls.__setattr__ = __setattr__
    if get_tools is not None:

        async def get_all_tools(self: Any, *args: Any, **kwargs: Any) -> list[Any]:
            return [_tool_with_role(tool, self.__hexr_agent__) for tool in await get_tools(self, *args, **kwargs)]

        cls.get_all_tools = get_all_tools


def _check_model(model: object, agent: Agent) -> None:
    if agent.role and (model is None or isinstance(model, str)):
        raise TypeError(
            "an agent with a role needs a model object, or the runner would use its caller's key: "
            "pass model=OpenAIResponsesModel(name, client)"
        )


def _with_role(part: Any, agent: Agent) -> Any:
    """A model or an invoker with the role. The original stays as it is, since other roles may share it."""
    if part is None or isinstance(part, str) or id(part) in _declared:
        return part
    if inspect.isroutine(part) or part.__class__ is functools.partial:
        function = getattr(part, "__hexr_undeclared__", part)
        wrapper: Any = run_as(function, lambda _: agent, check=True)
        wrapper.__hexr_undeclared__ = function
        return wrapper
    return part if hasattr(part, "__hexr_agent__") and not _was_moved(part) else _move(copy.copy(part), agent)


def _tool_with_role(tool: object, agent: Agent) -> object:
    field = _called_field(type(tool))
    if not field or hasattr(type(tool), "__hexr_agent__") or agent in _context.sole:
        return tool
    copied = copy.copy(tool)
    setattr(copied, field, getattr(tool, field))  # a tool's state stays with the original
    return _move(copied, agent)
