"""A class's role covers all of its methods and properties, including those that it inherits.

Methods are wrapped when they are looked up. Copying inherited ones into the class would change the order of mixins, and
mislead frameworks that test whether a method was overridden.
"""

from __future__ import annotations

import functools
import inspect
import types
from collections.abc import Callable, Iterable
from typing import Any, cast

from .. import _context
from .._context import Agent
from .calls import run_as
from .returned import keep_role

# The special methods that do an object's work. Python looks them up in the class, so __getattribute__ never sees them.
_SPECIAL = {
    *("__init__", "__call__", "__enter__", "__exit__", "__aenter__", "__aexit__", "__await__", "__getattr__"),
    *("__iter__", "__next__", "__aiter__", "__anext__", "__getitem__", "__setitem__", "__delitem__", "__contains__"),
}


class Cover:
    """The role of one class, with the methods that were wrapped for it."""

    def __init__(self, agent: Agent, check: bool) -> None:
        self.agent, self._check = agent, check
        self.wrapped = functools.lru_cache(1024)(self._wrap)  # so that obj.method == obj.method

    def __reduce__(self) -> tuple[Any, ...]:
        """cloudpickle sends a script's classes by value, and the cache does not pickle."""
        return Cover, (self.agent, self._check)

    def is_needed(self) -> bool:
        """A process with one identity gets its methods unwrapped, once a constructor has checked that identity."""
        return self._check or self.agent not in _context.sole

    def agent_for(self, obj: object) -> Agent:
        """A method with a declaration of its own keeps it while it uses its object's helpers."""
        here = _context.here()
        return here if here is not None and here.owner == id(obj) else self.agent

    def _wrap(self, name: str, member: Any) -> Any:
        if hasattr(member, "__hexr_declare__"):  # a public static method, which has a span
            return member.__hexr_declare__(self.agent)
        if isinstance(cast(object, member), (classmethod, staticmethod)):
            return member.__class__(self._wrap(name, member.__func__))
        check = self._check and name not in ("__init__", "__getattr__", "__setattr__")
        return run_as(member, lambda call: self.agent_for(call.args[0] if call.args else None), check=check, may_block=False)


def cover(cls: Any, agent: Agent, *, check: bool) -> None:
    """Gives a class and its subclasses the role. check: methods check the identity, because no constructor has."""
    cls.__hexr_cover__ = Cover(agent, check)
    _intercept_lookups(cls)
    _intercept_members(cls, [name for name in dir(cls) if check or name != "__init__"])  # a checking one has the role
    own = cls.__dict__.get("__init_subclass__")

    def init_subclass(subclass: type, /, **options: Any) -> None:
        (own or _hidden_by(hook, subclass, "__init_subclass__")).__get__(None, subclass)(**options)
        _intercept_members(subclass, list(vars(subclass)))

    hook = cast(Any, classmethod(init_subclass))
    cls.__init_subclass__ = hook


def cover_of(kind: type, definer: type) -> Cover | None:
    """The cover for the members that kind gets from definer. A subclass's wins, but that of another mixin does not."""
    covers = (vars(cls).get("__hexr_cover__") for cls in kind.__mro__ if definer in cls.__mro__)
    return next(filter(None, covers), None)


def own_members(cls: type) -> dict[str, Any]:
    """What a class itself defines, as it was before any cover."""
    members = {name: member.own if isinstance(member, _Member) else member for name, member in vars(cls).items()}
    return {name: member for name, member in members.items() if member is not None}


def _intercept_lookups(cls: Any) -> None:
    own = cls.__dict__.get("__getattribute__")

    def lookup(self: object, name: str) -> Any:
        kind: Any = type(self)
        get: Callable[[object, str], Any] = own or _hidden_by(lookup, kind, "__getattribute__")
        if name.startswith("__") or not kind.__hexr_cover__.is_needed():
            return get(self, name)
        definer, member = _find(kind.__mro__, name)
        if not hasattr(member.__class__, "__get__") or inspect.ismemberdescriptor(member):  # plain data
            return get(self, name)
        found: Cover = cover_of(kind, definer) or kind.__hexr_cover__
        with _context.entered(agent := found.agent_for(self)):
            value = keep_role(get(self, name))
        if inspect.ismethod(value) and value.__self__ is self:
            return types.MethodType(found.wrapped(name, value.__func__), self)
        if isinstance(member, (functools.partialmethod, functools.singledispatchmethod)):
            return run_as(value, lambda _: agent, check=False)
        return value

    cls.__getattribute__ = lookup


def _intercept_members(cls: type, names: Iterable[str]) -> None:
    """Intercepts what is reached without __getattribute__: special, class and static methods, and property setters."""
    own = own_members(cls)
    for name in names:
        member = _find(cls.__mro__, name)[1]
        if isinstance(member, property) and member.fset is not None:
            type.__setattr__(cls, "__setattr__", _Member("__setattr__", own.get("__setattr__"), object.__setattr__))
        elif (name in _SPECIAL and inspect.isfunction(member)) or (
            isinstance(member, (classmethod, staticmethod)) and not name.startswith("__")
        ):
            type.__setattr__(cls, name, _Member(name, own.get(name), member))


class _Member:
    """Replaces a class's own method, or else the next one in the method resolution order.

    It looks like that method to libraries that read a class's __dict__, such as unittest.mock and attrs.
    """

    def __init__(self, name: str, own: Any, looks_like: Any) -> None:
        self._name, self.own, self._looks_like = name, own, looks_like
        self.__isabstractmethod__ = getattr(own, "__isabstractmethod__", False)

    def __getattribute__(self, name: str) -> Any:
        if name == "__class__" and not self._name.startswith("__"):  # cloudpickle would copy a function without its role
            return self._looks_like.__class__
        return super().__getattribute__(name)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._looks_like, name)

    def __reduce__(self) -> tuple[Any, ...]:
        return _Member, (self._name, self.own, self._looks_like)

    def __get__(self, obj: object, kind: Any = None) -> Any:
        kind = kind or type(obj)
        definer, member = _find(kind.__mro__[_position(self, kind, self._name) :], self._name)
        if not hasattr(member, "__get__"):
            return member
        found: Cover = cover_of(kind, definer) or kind.__hexr_cover__
        return (found.wrapped(self._name, member) if found.is_needed() else member).__get__(obj, kind)


def _find(classes: Iterable[type], name: str) -> tuple[type, Any]:
    """The first of the classes that really defines a name, and its member."""
    for cls in classes:
        if name in vars(cls):
            member = vars(cls)[name]
            if not isinstance(member, _Member):
                return cls, member
            if member.own is not None:
                return cls, member.own
    return object, None


def _position(member: object, kind: type, name: str) -> int:
    return next((i for i, cls in enumerate(kind.__mro__) if vars(cls).get(name) is member), 0)


def _hidden_by(member: object, kind: type, name: str) -> Any:
    """As super(), which fails once a decorator such as @dataclass(slots=True) has rebuilt the member's class."""
    return _find(kind.__mro__[_position(member, kind, name) + 1 :], name)[1]
