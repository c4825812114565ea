"""@secrets_batch: secrets as parameters that nobody sees."""

from __future__ import annotations

import contextlib
import inspect
import math
import re
import types
import typing
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from . import _annotations, _context
from ._api import listed
from ._call import Call, wrap
from ._injected import InjectedBytes, InjectedStr
from ._roles.calls import as_declared
from ._roles.placeholders import may_wait, placeholder
from ._secret import Secret


def secrets_batch[R](*paths: str | Iterable[str]) -> Callable[[Callable[..., R]], Callable[..., R]]:
    """Gives a function the secrets of these paths as parameters: ``db/host`` as ``db_host``.

        @secrets_batch(["OPENAI_API_KEY"])
        def ask(question: str, OPENAI_API_KEY: str): ...

        ask("Why?")

    They are fetched in one round trip before the body, at each call. A parameter annotated ``Secret`` gets the wrapped
    type, ``bytes`` bytes, any other a ``str``. One with a default has that where there is no such secret.
    The signature that others see, and schemas of tools, have none of them. In a test, use the fixture ``hexr_secrets``.
    A value's repr is ``[redacted]``, so error reports do not show it. Pass ``str(KEY)`` to code that needs an exact ``str``.
    For a key that only brokers may use it gets the placeholder that `hexrd run` set.
    Takes functions, coroutine functions, generator functions and asynchronous ones.

    Raises BatchError, with the paths of all that are missing or denied, and TypeError if a caller passes one of them.
    """
    if any(callable(given) for given in paths):
        raise TypeError('specify at least one secret: @secrets_batch("PATH")')
    flat = [path for given in paths for path in listed(given)]
    by_parameter = {re.sub(r"[/.-]", "_", path): path for path in flat}
    if len(by_parameter) != len(flat):
        raise TypeError("two paths map to the same parameter name: use inject_secrets(name=path)")
    return inject(by_parameter)


def inject[R](paths: Mapping[str, str]) -> Callable[[Callable[..., R]], Callable[..., R]]:
    """The decorator, by the names of the parameters."""

    def decorate(function: Callable[..., R]) -> Callable[..., R]:
        if not callable(function):
            raise TypeError("this decorator takes a function: put it below @tool")
        return _Injection(function, paths).wrapper()

    return decorate


class _Injection:
    """What it takes to call a function with secrets."""

    def __init__(self, function: Callable[..., Any], paths: Mapping[str, str]) -> None:
        self.function, self.paths = function, dict(paths)
        self.optional: set[str] = set()  # names of parameters with a default
        whole = _annotations.signature(function)
        rest = any(p.kind is p.VAR_KEYWORD for p in whole.parameters.values())
        positional = any(p.kind is p.VAR_POSITIONAL for p in whole.parameters.values())
        for name in paths:
            parameter = whole.parameters.get(name)
            if parameter is None:
                if not rest:
                    raise TypeError(f"the function has no parameter {name} for its secret")
                continue
            if parameter.kind is parameter.POSITIONAL_ONLY or (positional and parameter.kind is not parameter.KEYWORD_ONLY):
                raise TypeError(f"make the parameter {name} keyword-only: put it after `*`")
            if parameter.default is not parameter.empty:
                self.optional.add(name)
        self.visible = whole.replace(parameters=[p for p in whole.parameters.values() if p.name not in paths])
        secret = [p.name in paths and p.kind is p.POSITIONAL_OR_KEYWORD for p in whole.parameters.values()]
        self.first_secret = secret.index(True) if any(secret) else None  # its position, unless all are keyword-only
        self.kinds = {name: _kind(function, whole.parameters.get(name)) for name in paths}

    def bind(self, given: Call) -> Call:
        """Passes by name the arguments that stand behind a secret. Raises TypeError if the arguments don't fit."""
        for name in self.paths:
            if name in given.kwargs:  # a model could choose the URL that a key is sent to
                raise TypeError(
                    f"the argument {name} is injected, so a caller cannot pass it: remove it. "
                    "In a test, supply the secret with the fixture hexr_secrets"
                )
        self.visible.bind(*given.args, **given.kwargs)
        if self.first_secret is None:
            return given
        named = [*zip(self.visible.parameters, given.args, strict=False)][self.first_secret :]
        return Call(self.function, given.args[: self.first_secret], given.kwargs | dict(named))

    def brokered(self) -> dict[str, Secret]:
        """The placeholders of the running role, by path."""
        return {path: Secret(path, text) for path in self.paths.values() if (text := placeholder(path))}

    def missing(self, call: Call) -> tuple[list[str], list[str]]:
        """The paths that still have to be fetched, and those of them that there may be no secret of."""
        names = [name for name in self.paths if name not in call.kwargs]
        required = {self.paths[name] for name in names if name not in self.optional}
        paths = [self.paths[name] for name in names]
        return paths, [path for path in paths if path not in required]

    def fill(self, call: Call, secrets: Mapping[str, Secret]) -> Call:
        for name, path in self.paths.items():
            if name not in call.kwargs and path in secrets:
                call.kwargs[name] = self.kinds[name](secrets[path])
        return call

    def wrapper(self) -> Callable[..., Any]:
        from ._default import async_client, client

        def prepare(given: Call) -> Call:
            call = self.fill(self.bind(given), self.brokered())
            paths, optional = self.missing(call)
            return self.fill(call, client().get_secrets(paths, optional=optional)) if paths else call

        async def prepare_async(given: Call) -> Call:
            from ._async.arrival import in_role_thread  # it brings asyncio

            bound, declared = self.bind(given), _context.declare()
            brokered = await in_role_thread(declared, math.inf, self.brokered) if may_wait(declared) else self.brokered()
            call = self.fill(bound, brokered)
            paths, optional = self.missing(call)
            return self.fill(call, await async_client().get_secrets(paths, optional=optional)) if paths else call

        wrapper: Any = as_declared(self.function, wrap(self.function, prepare, prepare_async))
        wrapper.__signature__ = self.visible
        _annotations.copy(self.function, wrapper, without=self.paths)
        return _annotations.resolved(wrapper)


def _kind(function: Callable[..., Any], parameter: inspect.Parameter | None) -> Callable[[Secret], Any]:
    """What a secret becomes for that parameter."""
    annotation = parameter and parameter.annotation
    alone = types.SimpleNamespace(__annotations__={"it": annotation})  # another parameter's may not resolve
    with contextlib.suppress(Exception):  # a name that only a type checker knows: the text has to do
        annotation = typing.get_type_hints(alone, getattr(inspect.unwrap(function), "__globals__", {}))["it"]
    words = re.findall(r"\w+", str(annotation))
    return _whole if "Secret" in words else _bytes if "bytes" in words else _text


def _text(secret: Secret) -> str:
    return InjectedStr(secret.reveal())


def _bytes(secret: Secret) -> bytes:
    return InjectedBytes(secret.reveal_bytes())


def _whole(secret: Secret) -> Secret:
    return secret
