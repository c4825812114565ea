"""Setting a rotation's value at its service.

The lease fences changes in hexrd, but not at the service: a slow apply may take effect after another replica has resumed.
Two rules make up for that. Whoever resumes applies the same value, never a new one. And whoever has called apply and cannot
commit checks that its version is still the newest, and otherwise applies the newest.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from typing import TYPE_CHECKING

from .. import _api, _tasks
from .._apply import FormattedError, StrictSecret, apply_problem, how_to_repair, newest, verify_problem, with_advice
from .._rotation import Plan
from .._secret import Secret
from ..errors import HexrError, InvalidRequestError, NotFoundError, VerifyError, VersionConflictError

if TYPE_CHECKING:
    from .transport import AsyncTransport

_log = logging.getLogger("hexr")

_REPAIRS = 5  # in a row; each one after the first means that yet another version was written meanwhile


async def refuse_provisioner(transport: AsyncTransport, path: str) -> None:
    if await transport.call(_api.is_provisioner()):
        text = "a provisioner cannot use apply=, because it cannot read a staged value to resume: rotate as the agent that stored the secret"
        raise InvalidRequestError(text, path=path)


async def apply_staged(transport: AsyncTransport, plan: Plan, secret: Secret) -> None:
    """Returns once the service has the staged version."""
    await transport.call(plan.renew())  # a process that was paused may not know yet that it has lost the lease
    plan.applied = secret.version
    await _apply_and_verify(plan, secret, again=plan.resumed)


async def repair(transport: AsyncTransport, plan: Plan) -> bool:
    """Undoes an apply whose version is no longer the newest, and reports whether there was one. If it raises, plan.applied
    stays set for another try."""
    try:
        for repairs in range(_REPAIRS):
            wanted = await _newest(transport, plan)
            if wanted is None or wanted.version == plan.applied:
                plan.applied = 0
                return repairs > 0
            secret = await transport.call(_api.get(plan.path, plan.scope, wanted.version))
            await _apply_and_verify(plan, secret, again=True)
            plan.applied = wanted.version
        raise VersionConflictError("the secret keeps changing", path=plan.path)
    except HexrError as err:
        raise with_advice(err, how_to_repair(plan.applied)) from None


async def _newest(transport: AsyncTransport, plan: Plan) -> _api.Version | None:
    try:
        return newest(await transport.call(_api.versions(plan.path, plan.scope)))
    except NotFoundError:
        return None


async def _works(plan: Plan, secret: Secret) -> bool:
    return plan.verify is not None and await _failure("verify", plan.verify, secret, verify_problem) is None


async def _apply_and_verify(plan: Plan, secret: Secret, *, again: bool) -> None:
    """again: the service may already have the value. apply still runs, since an earlier one may have stopped half way. But
    verify then overrules its failure: an apply that logs in with the old password cannot succeed twice."""
    failed = await _failure("apply", plan.apply, secret, apply_problem)
    if failed and again and await _works(plan, secret):
        _log.warning(
            "a rotation continues because verify passed, although %s: check that every server has saved the value",
            str(failed),
        )
        return
    failed = failed or await _failure("verify", plan.verify, secret, verify_problem)
    if failed is not None:
        raise failed


async def _failure(
    name: str, function: Callable[[Secret], object] | None, secret: Secret, judge: Callable[[object], str]
) -> VerifyError | None:
    """Calls one of the user's functions. The error is returned, since what the function raised may quote the value."""
    if function is None:
        return None
    kind = ""
    try:
        problem = judge(await _tasks.result(function(StrictSecret(secret))))
    except FormattedError as err:
        kind, problem = "TypeError", str(err)
    except Exception as err:
        kind = problem = type(err).__name__
    return VerifyError(f"{name} failed ({problem})", path=secret.path, kind=kind) if problem else None
