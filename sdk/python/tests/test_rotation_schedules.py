"""Rotation schedules, and the Rotator that follows them."""

from __future__ import annotations

import logging
import os
from collections.abc import Callable
from datetime import timedelta

import pytest

from hexr import (
    InvalidRequestError,
    NotFoundError,
    Secret,
    VaultClient,
    VerifyError,
)
from hexr import vault as functions
from hexr.vault import Rotated, Rotator, generators

from .conftest import eventually
from .test_processes import in_child
from .test_rotation import SENTINEL


def test_schedules(vault: VaultClient) -> None:
    vault.put("K", "v", rotation="90d")
    assert vault.list(overdue=True) == functions.list(overdue=True) == []
    assert vault.set_rotation("K", "1h30m") is not None
    assert vault.set_rotation("K", 0) is None
    with pytest.raises(InvalidRequestError):
        vault.put("K", "v", rotation="soon")


def test_the_rotator_rotates_what_is_due(vault: VaultClient, caplog: pytest.LogCaptureFixture) -> None:
    """One hears that a secret is overdue, its first try fails; another, as in a process that
    starts later, finds what is, and both may rotate."""
    vault.put("heard", "v", rotation="1s")
    vault.put("found", "v", rotation="1s")
    done: list[Rotated] = []
    errors: list[Exception] = []
    failing = ["heard"]

    def verify(secret: Secret) -> None:
        if secret.path in failing:
            failing.remove(secret.path)
            raise ValueError(secret.reveal())

    def on_rotate(rotated: Rotated) -> None:
        vault.set_rotation(rotated.path, "90d")
        done.append(rotated)

    def make(*paths: str) -> Rotator:
        rotator = Rotator(vault, on_rotate=on_rotate, on_error=errors.append)
        for path in paths:
            rotator.add(path, lambda: SENTINEL, verify)
        return rotator

    with caplog.at_level(logging.DEBUG, "hexr"), make("heard") as first:
        eventually(lambda: "found" in vault.list(overdue=True))
        with make("heard", "found"):
            eventually(lambda: {r.path for r in done} == {"heard", "found"})
        with pytest.raises(InvalidRequestError):
            first.add("late", generators.key())
    assert vault.get("heard") == vault.get("found") == SENTINEL
    assert vault.list(overdue=True) == []
    assert [type(err) for err in errors] == [VerifyError]
    assert "VerifyError" in caplog.text
    assert "heard" not in caplog.text and SENTINEL not in caplog.text
    live = [v.version for v in vault.versions("found") if not v.destroyed]
    assert len(live) == 1 + sum(r.path == "found" for r in done)


def test_the_rotator_reports_a_mistyped_path_and_goes_on(vault: VaultClient) -> None:
    vault.put("db/password", "v", rotation="1s")
    errors: list[Exception] = []
    rotator = Rotator(vault, on_error=errors.append)
    for path in ("db/pasword", "db/pass word", "db/password"):
        rotator.add(path, generators.key())
    with rotator:
        eventually(lambda: vault.get("db/password") != "v")
    assert [type(err) for err in errors[:2]] == [NotFoundError, InvalidRequestError]


def test_the_rotator_refuses_a_bad_lease_at_once(vault: VaultClient) -> None:
    with pytest.raises(InvalidRequestError, match="lease must be"):
        Rotator(vault).add("K", generators.key(), lease=86400)


def test_a_provisioner_runs_a_rotator(vault: VaultClient, become: Callable[..., str], agent: str) -> None:
    vault.put("K", "v", rotation="1s")
    scope = vault.get_secret("K").scope
    become(f"/hexr/provisioner/{agent.partition('/')[0]}/ci")
    done: list[Rotated] = []
    with VaultClient() as provisioner, Rotator(provisioner, scope=scope, on_rotate=done.append).add("K", generators.key()):
        eventually(lambda: bool(done))
    assert done[0].scope == scope


def test_the_rotator_finishes_what_is_no_longer_due(vault: VaultClient) -> None:
    """The service may have the staged value already."""
    vault.put("K", "old", rotation="1s")
    vault.put("then", "old", rotation="1s")
    eventually(lambda: vault.list(overdue=True) == ["K", "then"])
    in_child(lambda: vault.rotate("K", lambda: "left", lambda _: os._exit(0), lease=3))

    def calm(_: Secret) -> None:  # by now the rotator has found both due
        vault.set_rotation("K", "90d")

    with Rotator(vault).add("then", generators.key(), calm).add("K", generators.key()):
        eventually(lambda: vault.get("K") == "left")


def test_the_rotator_awaits_its_callbacks(vault: VaultClient) -> None:
    vault.put("K", "v", rotation="1s")
    heard: set[type] = set()

    async def hear(what: object) -> None:
        heard.add(type(what))

    with Rotator(vault, on_rotate=hear, on_error=hear).add("K", generators.key()).add("missing", generators.key()):
        eventually(lambda: heard == {Rotated, NotFoundError})


def test_a_put_and_a_rollback_restart_the_schedule(vault: VaultClient) -> None:
    vault.put("K", "v", rotation="90d")
    for write in (lambda: vault.put("K", "w"), lambda: vault.rollback("K")):
        write()
        assert vault.set_rotation("K", "90d") == vault.get_secret("K").created_at + timedelta(days=90)
