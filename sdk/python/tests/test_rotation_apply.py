"""Rotations with apply: whatever fails, the service and the current version come to agree."""

from __future__ import annotations

import asyncio
import contextlib
import subprocess
import traceback
from collections.abc import Callable, Iterator
from typing import Any
from unittest.mock import Mock

import pytest

from hexr import (
    AsyncVaultClient,
    InvalidRequestError,
    RotatingError,
    Secret,
    UnavailableError,
    VaultClient,
    VerifyError,
    VersionConflictError,
)
from hexr._rotation import Plan
from hexr.vault import Rotated, Rotator, generators

from .conftest import BecomeFn, eventually
from .test_rotation import SENTINEL


class Service:
    """Has one password."""

    def __init__(self) -> None:
        self.history = ["old"]

    def apply(self, secret: Secret) -> None:
        self.history.append(secret.reveal())

    def verify(self, secret: Secret) -> bool:
        return secret.reveal() == self.history[-1]


@pytest.fixture
def service(vault: VaultClient) -> Service:
    vault.put("K", "old")
    return Service()


@pytest.fixture
def no_renewal(monkeypatch: pytest.MonkeyPatch) -> None:
    """Leases expire during apply and verify, as in a process that is paused."""
    monkeypatch.setattr("hexr._sync.rotate._Lease.renew", lambda *_: None)


def rotate(vault: VaultClient, value: str = SENTINEL, **functions: Any) -> Rotated:
    """Rotates as soon as the previous lease has expired."""

    def attempt() -> Rotated | None:
        try:
            return vault.rotate("K", lambda: value, lease=1, **functions)
        except RotatingError as err:
            if err.reason != "ROTATION_UNDER_WAY":
                raise
            return None

    return eventually(attempt)


def refuse(secret: Secret) -> None:
    raise ConnectionError(secret.reveal())


class FailedResponse:
    """False, like that of requests."""

    def __init__(self, _: Secret) -> None: ...

    def __bool__(self) -> bool:
        return False


def failed_process(_: Secret) -> object:
    return subprocess.run(["false"], check=False)


async def failed_async_process(_: Secret) -> object:
    process = await asyncio.create_subprocess_exec("false")
    await process.wait()
    return process


@pytest.mark.parametrize("result", [None, 0, "", subprocess.CompletedProcess([], 0), Mock()])
def test_what_apply_may_return(vault: VaultClient, service: Service, result: object) -> None:
    rotate(vault, apply=lambda secret: service.apply(secret) or result, verify=service.verify)
    assert service.history == ["old", vault.get("K")]


@pytest.mark.parametrize("step", ["apply", "verify"])
@pytest.mark.parametrize("fail", [refuse, lambda _: False, FailedResponse, failed_process, failed_async_process])
def test_a_failure_keeps_the_staged_value(vault: VaultClient, service: Service, step: str, fail: object) -> None:
    with pytest.raises(VerifyError, match=f"{step} failed.*To finish.*To give up.*version=2") as failed:
        rotate(vault, **{"apply": service.apply, step: fail})
    assert (vault.get("K"), vault.get_secret("K", version=2).reveal()) == ("old", SENTINEL)
    assert failed.value.kind == ("ConnectionError" if fail is refuse else "")
    err: BaseException | None = failed.value
    while err is not None:
        ours = [frame.f_locals for frame, _ in traceback.walk_tb(err.__traceback__) if "/hexr/_" in frame.f_code.co_filename]
        assert SENTINEL not in repr((err, ours))
        err = err.__context__


@pytest.mark.usefixtures("service")
def test_a_running_process_is_no_success(vault: VaultClient) -> None:
    with subprocess.Popen(["false"]) as process, pytest.raises(VerifyError, match="without waiting"):
        rotate(vault, apply=lambda _: process)


@pytest.mark.parametrize("show", ["{}".format, "{!r}".format, "%s".__mod__, str])
def test_formatting_the_secret_raises(vault: VaultClient, service: Service, show: Callable[[Secret], str]) -> None:
    with pytest.raises(VerifyError, match=r"reveal\(\)"):
        rotate(vault, apply=lambda secret: service.history.append(show(secret)))
    assert service.history == ["old"]


@pytest.mark.parametrize(("arrived", "verifies", "applies"), [(True, True, 2), (False, True, 1), (True, False, 2)])
def test_the_next_rotation_finishes(
    vault: VaultClient, service: Service, arrived: bool, verifies: bool, applies: int
) -> None:
    with pytest.raises(VerifyError):
        rotate(vault, apply=service.apply if arrived else refuse, verify=refuse)
    assert rotate(vault, "unused", apply=service.apply, verify=service.verify if verifies else None).resumed
    assert vault.get("K") == SENTINEL
    assert service.history[1:] == [SENTINEL] * applies


def test_verify_overrules_only_a_repeated_apply(
    vault: VaultClient, service: Service, caplog: pytest.LogCaptureFixture
) -> None:
    with pytest.raises(VerifyError):
        rotate(vault, apply=lambda secret: service.apply(secret) or refuse(secret), verify=service.verify)
    assert rotate(vault, "unused", apply=refuse, verify=service.verify).resumed
    assert "verify passed, although apply failed (ConnectionError)" in caplog.text
    assert SENTINEL not in caplog.text


def test_a_repair_applies_although_verify_passes(vault: VaultClient, service: Service) -> None:
    def overtaken(secret: Secret) -> None:
        if secret.version == 2:
            vault.put("K", "put")
        service.apply(secret)

    with pytest.raises(VersionConflictError):
        rotate(vault, "late", apply=overtaken, verify=lambda _: True)
    assert service.history == ["old", "late", "put"]


@pytest.mark.parametrize(("verify", "remedy"), [(str, "reveal"), (lambda _: 0, "subprocess.run")])
def test_a_mistaken_verify_gets_its_remedy(vault: VaultClient, service: Service, verify: object, remedy: str) -> None:
    with pytest.raises(VerifyError, match=remedy):
        rotate(vault, apply=service.apply, verify=verify)


def test_the_rotator_does_not_wait_for_its_own_lease(vault: VaultClient, service: Service) -> None:
    vault.set_rotation("K", "1s")
    verify = Mock(side_effect=[False, True])
    with Rotator(vault).add("K", lambda: "new", verify, apply=service.apply, lease=3600):
        eventually(lambda: vault.get("K") == "new")


def test_the_rotator_does_not_apply_what_a_put_gave_up(vault: VaultClient, service: Service) -> None:
    vault.set_rotation("K", "1s")
    apply, verify = Mock(return_value=False), Mock(wraps=service.verify)
    rotator = Rotator(vault, on_error=lambda _: vault.put("K", "old", rotation="90d"))
    with rotator.add("K", lambda: "new", verify, apply=apply, lease=3600):
        eventually(lambda: verify.called)
    assert [call.args[0].reveal() for call in apply.call_args_list] == ["new", "old"]


def test_a_put_gives_up(vault: VaultClient, service: Service) -> None:
    with pytest.raises(VerifyError):
        rotate(vault, apply=refuse)
    vault.put("K", "old")
    rotate(vault, "next", apply=service.apply)
    assert service.history == ["old", "next"]


def test_an_outage_at_the_commit_says_how_to_finish(
    vault: VaultClient, service: Service, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(Plan, "commit", Mock(side_effect=UnavailableError("no leader", reason="NO_LEADER")))
    with pytest.raises(UnavailableError, match="To finish") as failed:
        rotate(vault, apply=service.apply)
    assert failed.value.reason == "NO_LEADER"


@pytest.mark.usefixtures("no_renewal")
@pytest.mark.parametrize("then", ["nothing", "rotation", "staged", "put"])
def test_an_apply_that_arrives_after_another_replica_resumed(vault: VaultClient, service: Service, then: str) -> None:
    def slow(secret: Secret) -> None:
        if secret.version == 2:
            assert rotate(vault, "unused", apply=service.apply).resumed
            if then == "put":
                vault.put("K", "newer")
            elif then != "nothing":
                with contextlib.suppress(VerifyError):
                    rotate(vault, "newer", apply=service.apply, verify=lambda _: then == "rotation")
        service.apply(secret)

    with pytest.raises(RotatingError):
        rotate(vault, apply=slow, verify=service.verify)
    assert service.history[-1] == (SENTINEL if then == "nothing" else "newer")


@pytest.mark.usefixtures("no_renewal")
def test_no_apply_starts_after_the_lease_is_lost(
    vault: VaultClient, service: Service, monkeypatch: pytest.MonkeyPatch
) -> None:
    with pytest.raises(VerifyError):
        rotate(vault, apply=refuse)
    late, staged_before = Mock(), Plan.staged_before

    def overtaken(plan: Plan) -> object:
        if plan.apply is late:
            rotate(vault, apply=service.apply)
        return staged_before(plan)

    monkeypatch.setattr(Plan, "staged_before", overtaken)
    with pytest.raises(RotatingError):
        rotate(vault, apply=late)
    late.assert_not_called()


def test_puts_during_an_asynchronous_apply(vault: VaultClient, service: Service) -> None:
    puts = ["second", "first"]

    async def main() -> None:
        async def apply(secret: Secret) -> None:
            if puts:
                await client.put("K", puts.pop())
            service.apply(secret)

        async with AsyncVaultClient() as client:
            with pytest.raises(VersionConflictError, match="the service now has"):
                await client.rotate("K", lambda: "lost", apply=apply)
            await client.rotate("K", lambda: "new", service.verify, apply=apply)

    asyncio.run(main())
    assert service.history == ["old", "lost", "first", "second", vault.get("K")]


def test_the_rotator_retries_a_failed_repair(vault: VaultClient, service: Service, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hexr._rotator._TRIES", 1)
    vault.set_rotation("K", "1s")
    errors: list[Exception] = []

    def apply(secret: Secret) -> None:
        if secret.version == 2:
            vault.put("K", "put", rotation="90d")
        elif not errors:
            refuse(secret)
        service.apply(secret)

    with Rotator(vault, on_error=errors.append).add("K", lambda: "late", apply=apply):
        eventually(lambda: service.history == ["old", "late", "put"])
    assert "version 2 instead of the current one" in str(errors[0])


def test_running_rotators_finish_what_is_not_due(
    vault: VaultClient, service: Service, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hexr._rotator._LOOK_STAGED", 0.1)
    done: list[Rotated] = []
    with contextlib.ExitStack() as replicas:
        for _ in range(5):
            looked = Mock()
            rotator = Rotator(vault, on_rotate=done.append, on_error=looked).add("missing", generators.key())
            replicas.enter_context(rotator.add("K", generators.key(), service.verify, apply=service.apply))
            eventually(lambda looked=looked: looked.called)
        with pytest.raises(VerifyError):
            rotate(vault, apply=refuse)
        eventually(lambda: done)
    assert [rotated.version for rotated in done] == [2]
    assert service.history == ["old", SENTINEL]


def test_the_rotator_never_gives_up_a_staged_value(
    vault: VaultClient, service: Service, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hexr._rotator._TRIES", 1)
    monkeypatch.setattr("hexr._rotator._LOOK_STAGED", 3600)
    with pytest.raises(VerifyError):
        rotate(vault, apply=refuse)
    with Rotator(vault).add("K", generators.key(), apply=Mock(side_effect=[False, None]), lease=1):
        eventually(lambda: vault.get("K") == SENTINEL)


def test_a_provisioner_cannot_apply(vault: VaultClient, service: Service, become: BecomeFn, agent: str) -> None:
    with pytest.raises(VerifyError):
        rotate(vault, apply=refuse)
    vault.put("idle", "v")
    scope = vault.get_secret("K").scope
    become(f"/hexr/provisioner/{agent.partition('/')[0]}/ci")
    errors: list[Exception] = []
    with VaultClient() as provisioner:
        with pytest.raises(InvalidRequestError, match="provisioner cannot use apply"):
            rotate(provisioner, apply=service.apply, scope=scope)
        assert [v.version for v in provisioner.versions("K", scope=scope) if v.pending] == [2]
        with Rotator(provisioner, scope=scope, on_error=errors.append).add("idle", generators.key(), apply=service.apply):
            assert "provisioner cannot use apply" in str(eventually(lambda: errors)[0])


def yields(secret: Secret) -> Iterator[Secret]:
    yield secret


@pytest.mark.parametrize("apply", ["psql", lambda: None, yields])
def test_an_apply_that_would_not_run_is_refused(vault: VaultClient, apply: Any) -> None:
    with pytest.raises(InvalidRequestError, match=r"^apply "):
        Rotator(vault).add("K", generators.key(), apply=apply)


@pytest.mark.usefixtures("service")
def test_without_apply_a_failed_process_fails_verify(vault: VaultClient) -> None:
    with pytest.raises(VerifyError, match="failed process"):
        rotate(vault, verify=failed_process)
    assert [v.version for v in vault.versions("K")] == [1]


@pytest.mark.usefixtures("service")
def test_an_empty_value_is_refused(vault: VaultClient) -> None:
    with pytest.raises(InvalidRequestError, match="empty"):
        rotate(vault, "")
    assert vault.get("K") == "old"
