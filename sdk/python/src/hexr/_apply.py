"""What a rotation with ``apply`` gives to the user's functions, and how it judges their results."""

from __future__ import annotations

import copy
import inspect
from collections.abc import Sequence, Sized
from typing import Any, NoReturn

from ._api import Version
from ._secret import Secret
from .errors import HexrError


class FormattedError(TypeError):
    """A StrictSecret was formatted."""


class StrictSecret(Secret):
    """The Secret of a rotation with apply. If it could be formatted, the service's password would become "[redacted]"."""

    __slots__ = ()

    def __init__(self, secret: Secret) -> None:
        super().__init__(
            secret.path,
            secret.reveal_bytes(),
            version=secret.version,
            scope=secret.scope,
            metadata=secret.metadata,
            created_at=secret.created_at,
        )

    def __format__(self, spec: str = "") -> NoReturn:
        raise FormattedError("a rotation's Secret cannot be formatted: call its reveal()")

    __repr__ = __str__ = __format__


def exit_status(result: Any) -> int | None:
    """The status of a process from subprocess, asyncio or trio, or None if nobody has waited for it. 0 for any other result."""
    if inspect.getattr_static(result, "returncode", 0) == 0:  # mocks and proxies would make up an attribute
        return 0
    status: int | None = result.returncode
    return status


def apply_problem(result: object) -> str:
    """Why apply's result is a failure, or "". 0 is none, since subprocess.check_call returns it."""
    status = exit_status(result)
    if status is None:
        return "it returned a process without waiting for it"
    if status != 0:
        return "it returned a failed process"
    if result is False:
        return "it returned False"
    is_output = result is None or isinstance(result, (int, Sized))
    return "" if is_output or result else "it returned a false value"  # such as a failed response of requests


def verify_problem(result: object) -> str:
    """Why verify's result is a failure, or "". A count of 0 rows is one."""
    if type(result) is int and result == 0:
        return "it returned 0; for a process, return the result of subprocess.run instead of its exit status"
    return apply_problem(result) if result is None or result else "it returned a false value"


def newest(versions: Sequence[Version]) -> Version | None:
    """The version that the service should end up with: the staged one, unless a put has overtaken it, or else the current one."""
    if not versions or versions[-1].deleted or versions[-1].destroyed:
        return None
    return versions[-1]


def with_advice(err: HexrError, advice: str) -> HexrError:
    """A copy of the error with a longer message. Other calls may share the original."""
    advised = copy.copy(err)
    advised.args = (f"{err}. {advice}",)
    return advised


def how_to_finish(version: int, lease: float) -> str:
    return (
        f"The service may already have version {version}, so it was not discarded. To finish, rotate with apply= again"
        f" after the lease expires in {lease:g} s, as a Rotator does. To give up, put() the password that works:"
        f" the old one, or that of get_secret(path, version={version})"
    )


def how_to_repair(version: int) -> str:
    return f"The service may have version {version} instead of the current one: rotate with apply= again"
