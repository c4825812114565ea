"""The spellings of the first release (docs/convert.md). They keep working, and each warns once.

This module adds them to today's classes and functions when those are defined, so that signatures, type checkers, help()
and dir() show only today's spellings. `import hexr` loads it, so it imports little and late.
"""

from __future__ import annotations

import sys
import warnings
from collections.abc import Callable, Mapping
from functools import partial, wraps
from typing import TYPE_CHECKING, Any, TypeVar, cast

from .errors import InvalidRequestError

if TYPE_CHECKING:
    from ._call import Call

T = TypeVar("T")

# By old name: what to use instead, and how to get the old attribute from its object.
Attributes = Mapping[str, tuple[str, Callable[[Any], object]]]

_PUT = ("scope", "metadata", "expected_version", "rotation")

# The clients' keyword-only parameters that used to be positional. `get` is not here: its second argument is now the default.
_POSITIONAL: dict[str, tuple[str, ...]] = {
    "put": _PUT,
    "put_json": _PUT,
    **dict.fromkeys(("get_bytes", "get_json", "get_secret", "get_secrets", "get_many", "exists", "list"), ("scope",)),
    **dict.fromkeys(("delete", "undelete", "versions", "set_rotation"), ("scope",)),
}

# A coroutine that runs as a task has only its event loop above it. Its warning points at the line that runs the loop.
_NOT_CALLERS = ("hexr", "asyncio", "anyio", "trio", "uvloop")

_warned: set[str] = set()


def _warn(old: str, advice: str) -> None:
    """Warns at the caller's line, once in a process. If a filter turns the warning into an error, every use raises."""
    if old in _warned:
        return
    frame, level = sys._getframe(), 1  # pyright: ignore[reportPrivateUsage]
    while frame.f_back and frame.f_globals.get("__name__", "").partition(".")[0] in _NOT_CALLERS:
        frame, level = frame.f_back, level + 1
    warnings.warn(f"hexr: {old} is deprecated; {advice}", DeprecationWarning, stacklevel=level)
    _warned.add(old)


# How an old spelling is added.


def _find(attributes: Attributes, name: str, owner: object) -> object:
    instead, find = attributes[name]
    _warn(f"`{name}`", f"use {instead}")
    return find(owner)


def _add_attributes(cls: Any, attributes: Attributes) -> None:
    """Adds them through __getattr__: debuggers and inspectors print every attribute that dir() lists."""

    def __getattr__(self: object, name: str) -> object:
        if name not in attributes:
            raise AttributeError(f"{type(self).__name__!r} object has no attribute {name!r}")
        return _find(attributes, name, self)

    __getattr__.__module__, __getattr__.__qualname__ = cls.__module__, f"{cls.__qualname__}.__getattr__"  # for help()
    cls.__getattr__ = __getattr__


def _translated(function: Any, translate: Callable[[Call], None]) -> Any:
    """The function, with translate rewriting the arguments of each call first. No traceback shows them."""
    from ._call import wrap

    def prepare(call: Call) -> Call:
        translate(call)
        return call

    async def prepare_async(call: Call) -> Call:
        return prepare(call)

    return wrap(function, prepare, prepare_async)


# Secret


def secret(cls: type) -> None:
    _add_attributes(cls, {"value": ("Secret.reveal()", lambda secret: secret.reveal())})


# The clients, and hexr.vault


def _get_or_default(get: Callable[..., T], path: str, default: str, scope: str | None = None) -> T:
    return get(path, default, scope=scope)


_COMMON: Attributes = {"get_or_default": ("get(path, default)", lambda vault: partial(_get_or_default, vault.get))}


def client(cls: T) -> T:
    """Decorates VaultClient and AsyncVaultClient."""
    owner: Any = cls
    for name, parameters in _POSITIONAL.items():
        method = getattr(owner, name)
        setattr(owner, name, _translated(method, partial(_by_name, method.__code__.co_argcount, parameters)))
    owner.__init__ = _translated(owner.__init__, _verify_ssl)
    owner.rotate = _translated(owner.rotate, _rotate)
    _add_attributes(owner, {**_COMMON, "find_secrets": ("get_secrets(paths, optional=)", lambda client: client._get_each)})
    return cls


def vault(module: str, current: Callable[[str], Any]) -> Callable[[str], Any]:
    """The __getattr__ of hexr.vault, which passes all other names on to current."""
    attributes: Attributes = {**_COMMON, "list_secrets": ("hexr.vault.list", lambda vault: vault.list)}

    def __getattr__(name: str) -> Any:
        return _find(attributes, name, sys.modules[module]) if name in attributes else current(name)

    return __getattr__


def _by_name(positional: int, parameters: tuple[str, ...], call: Call) -> None:
    """Names the arguments after the first positional ones. A call that never was valid keeps Python's own TypeError."""
    extra = len(call.args) - positional
    if 0 < extra <= len(parameters) and call.kwargs.keys().isdisjoint(parameters[:extra]):
        names = ", ".join(f"{name}=" for name in parameters[:extra])
        _warn(f"passing scope to {call.function.__name__}() by position", f"use {names}")
        call.kwargs.update(zip(parameters, call.args[positional:], strict=False))
        call.args = call.args[:positional]


def _verify_ssl(call: Call) -> None:
    if "verify_ssl" not in call.kwargs:
        return
    if not call.kwargs.pop("verify_ssl"):
        raise InvalidRequestError("verify_ssl can't be turned off: nodes are verified by their SPIFFE IDs")
    _warn("verify_ssl=", "remove it: nodes are always verified")


# Rotations


class RotationOptions:
    """Takes the place of ``generate`` in a call, to carry to the Plan what today's signatures have no parameter for."""

    def __init__(self, generate: Callable[[], Any], metadata: Any, scope: str | None) -> None:
        try:
            labels: dict[Any, Any] | None = dict(metadata or {})
        except (TypeError, ValueError):
            labels = None
        if labels is None or not all(isinstance(text, str) for text in (*labels, *labels.values())):
            raise InvalidRequestError("metadata must be a dict of strings")
        self.generate, self.scope = generate, scope
        self.metadata: dict[str, str] = labels


def _rotate(call: Call, scope: str | None = None) -> None:
    """For rotate and Rotator.add, whose arguments both begin with self, path, generate."""
    if "metadata" in call.kwargs:
        _warn(f"{call.function.__name__}(metadata=)", "remove it: a rotation keeps the metadata that put() set")
    elif scope is None:
        return
    options = partial(RotationOptions, metadata=call.kwargs.pop("metadata", None), scope=scope)
    if len(call.args) > 2:
        call.args = (*call.args[:2], options(call.args[2]), *call.args[3:])
    elif "generate" in call.kwargs:
        call.kwargs["generate"] = options(call.kwargs["generate"])


def rotator_add(method: T) -> T:
    from ._api import check_scope

    def translate(call: Call) -> None:
        if "scope" in call.kwargs:
            _warn("add(scope=)", "use Rotator(client, scope=), one for each scope")
        scope = call.kwargs.pop("scope", None)
        check_scope(scope)
        if scope and call.args[0]._scope not in (None, scope):  # it would never see the secret become due
            raise InvalidRequestError("this Rotator watches another scope: use one Rotator for each scope")
        _rotate(call, scope)

    return cast(T, _translated(method, translate))


# Models


def llm(function: T) -> T:
    def translate(call: Call) -> None:
        if "messages" in call.kwargs and (call.kwargs["messages"] is None or call.kwargs.get("prompt") is None):
            _warn("hexr_llm(messages=)", "use prompt=, which also takes messages")
            if (messages := call.kwargs.pop("messages")) is not None:
                call.kwargs["prompt"] = messages
        if "capture_content" in call.kwargs:
            _warn("hexr_llm(capture_content=)", "it has no effect: turn capturing on in OpenTelemetry's instrumentation")
            del call.kwargs["capture_content"]

    return cast(T, _translated(function, translate))


# hexr.testing and the pytest plugin


class _Environment(dict[str, str]):
    """What DevCluster.identity returns. It used to be a context manager."""

    def __enter__(self) -> dict[str, str]:
        _warn("`with cluster.identity(...)`", "use the dict that it returns, which is valid while the cluster runs")
        return self

    def __exit__(self, *exception: object) -> None:
        """The identity lasts until the cluster stops."""


def dev_cluster(cls: T) -> T:
    owner: Any = cls
    command, identity = owner.command, owner.identity

    @wraps(command)
    def with_ttl(*args: Any, **kwargs: Any) -> list[str]:
        if "svid_ttl" in kwargs:
            _warn("command(svid_ttl=)", "run the program in the environment of identity(..., svid_ttl=)")
        ttl = kwargs.pop("svid_ttl", "")
        line: list[str] = command(*args, **kwargs)
        if ttl:
            line.insert(line.index("exec", 1) + 1, f"--svid-ttl={ttl}")
        return line

    @wraps(identity)
    def enterable(*args: Any, **kwargs: Any) -> dict[str, str]:
        if kwargs.get("svid_ttl") == "":
            _warn('identity(svid_ttl="")', "remove it")
            del kwargs["svid_ttl"]
        return _Environment(identity(*args, **kwargs))

    owner.command, owner.identity = with_ttl, enterable
    return cls


def canary(cls: T) -> T:
    def leaks(canary: Any) -> list[str]:
        canary.look_at_watched()
        return sorted(canary._seen)

    _add_attributes(cls, {"leaks": ("Canary.look_at_watched() and new_leaks()", lambda canary: partial(leaks, canary))})
    return cls
