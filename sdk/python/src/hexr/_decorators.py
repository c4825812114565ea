"""The decorators of Hexr's public vault interface, beside secrets_batch."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable
from typing import Any, Concatenate, overload

from . import _annotations, _context
from ._call import Call, wrap
from ._default import async_client, client
from ._inject import inject
from ._roles.calls import as_declared
from ._secret import Secret
from ._sync.client import VaultClient
from .errors import NotFoundError


def inject_secrets[R](**paths: str) -> Callable[[Callable[..., R]], Callable[..., R]]:
    """As secrets_batch, with names of one's own: ``@inject_secrets(key="api-keys/openai")``."""
    return inject(paths)


def secret(
    path: str, required: bool = True, default: Any = None, as_json: bool = False
) -> Callable[[Callable[..., Any]], Callable[..., Any]]:
    """Turns a function into a getter of the secret; its body is not run. Where there is none
    and it is not ``required``, it gives ``default``."""

    def decorate(function: Callable[..., Any]) -> Callable[..., Any]:
        @functools.wraps(function)
        def getter(*args: Any, **kwargs: Any) -> Any:
            try:
                return client().get_json(path) if as_json else client().get(path)
            except NotFoundError:
                if required:
                    raise
                return default

        @functools.wraps(function)
        async def async_getter(*args: Any, **kwargs: Any) -> Any:
            try:
                return await (async_client().get_json(path) if as_json else async_client().get(path))
            except NotFoundError:
                if required:
                    raise
                return default

        return as_declared(function, async_getter if inspect.iscoroutinefunction(function) else getter)

    return decorate


class SecretProperty:
    """A class attribute that is read from the vault whenever an object is asked for it. It can't
    be set. With ``cache=True`` each object keeps what each role got first, until invalidate_cache."""

    def __init__(self, path: str, required: bool = True, default: str | None = None, cache: bool = False) -> None:
        self.path, self.required, self.default, self.cache = path, required, default, cache
        self._slot = ""

    def __set_name__(self, owner: type, name: str) -> None:
        self._slot = f"_hexr_{name}"

    @overload
    def __get__(self, obj: None, owner: type) -> SecretProperty: ...
    @overload
    def __get__(self, obj: object, owner: type | None = None) -> str: ...
    def __get__(self, obj: object | None, owner: type | None = None) -> Any:
        if obj is None:
            return self
        role = None if _context.here() in _context.sole else _context.here()
        kept: dict[object, Secret] = vars(obj).get(self._slot, {}) if self.cache else {}  # __slots__ means no vars
        if role in kept:
            return kept[role].reveal()
        try:
            found = client().get_secret(self.path)
        except NotFoundError:
            if self.required:
                raise
            return self.default
        if self.cache:
            vars(obj)[self._slot] = kept | {role and role.portable(): found}  # not as text: objects are printed
        return found.reveal()

    def __set__(self, obj: object, value: object) -> None:
        raise AttributeError("a SecretProperty can't be set: store the secret with put()")

    def invalidate_cache(self, obj: object) -> None:
        """Has the object ask again."""
        vars(obj).pop(self._slot, None)


def with_vault[**P, R](function: Callable[Concatenate[VaultClient, P], R]) -> Callable[P, R]:
    """Gives a function the process's VaultClient as its first argument."""
    signature = _annotations.signature(function)
    if next(iter(signature.parameters), "") in ("self", "cls"):
        raise TypeError(
            "@with_vault fills the first parameter, so it cannot decorate a method: call hexr.vault.get in its body"
        )

    def prepare(call: Call) -> Call:
        return Call(function, (client(), *call.args), call.kwargs)

    async def prepare_async(call: Call) -> Call:
        return prepare(call)

    wrapper = as_declared(function, wrap(function, prepare, prepare_async))
    wrapper.__signature__ = signature.replace(parameters=list(signature.parameters.values())[1:])  # type: ignore[attr-defined]
    return _annotations.resolved(wrapper)
