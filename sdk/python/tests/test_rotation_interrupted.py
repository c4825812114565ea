"""Interrupted rotations: readers always have a valid version, whichever process dies."""

from __future__ import annotations

import contextlib
import logging
import os
import random
import subprocess
import sys
import threading
import time
import traceback
from collections.abc import Callable
from typing import Any

import pytest

from hexr import (
    IdentityError,
    InvalidRequestError,
    RotatingError,
    Secret,
    ThrottledError,
    UnavailableError,
    VaultClient,
    VersionConflictError,
)
from hexr._rotation import Plan
from hexr.testing import DevCluster
from hexr.vault import Rotated

from .conftest import eventually, leader_of
from .test_processes import in_child
from .test_rotation import SENTINEL, finish


def test_what_a_dead_rotator_left_is_finished(vault: VaultClient) -> None:
    vault.put("K", "old")
    for good in (True, False):
        before = vault.get_secret("K").version
        in_child(lambda: vault.rotate("K", lambda: "left", lambda _: os._exit(0), lease=1))
        assert vault.get_secret("K").version == before
        made: list[Rotated] = []

        def verify(secret: Secret, good: bool = good) -> bool:
            return good or secret.reveal() != "left"

        def again(made: list[Rotated] = made) -> bool:
            try:
                made.append(vault.rotate("K", lambda: "new", verify))  # noqa: B023
            except RotatingError:  # the lease of the dead
                return False
            return True

        eventually(again)
        assert (made[0].resumed, vault.get("K")) == ((True, "left") if good else (False, "new"))
        assert not any(v.pending for v in vault.versions("K"))


@pytest.mark.parametrize("verify", ["1h", lambda: True])
def test_a_verify_that_cannot_be_called_rejects_nothing(vault: VaultClient, verify: Any) -> None:
    vault.put("K", "old")
    in_child(lambda: vault.rotate("K", lambda: "left", lambda _: os._exit(0), lease=1))
    with pytest.raises(InvalidRequestError, match="verify must be a function"):
        vault.rotate("K", lambda: "generated", verify)
    assert vault.get_secret("K", version=2).reveal() == "left"


def test_a_put_wins_over_a_resumed_rotation(vault: VaultClient) -> None:
    vault.put("K", "old")
    in_child(lambda: vault.rotate("K", lambda: "left", lambda _: os._exit(0), lease=1))

    def verify(secret: Secret) -> None:
        if secret.reveal() == "left":
            vault.put("K", "emergency")

    def resume() -> bool:
        with pytest.raises(VersionConflictError) as refused:
            vault.rotate("K", lambda: "generated", verify)
        return not isinstance(refused.value, RotatingError)  # the lease of the dead

    eventually(resume)
    assert vault.get("K") == "emergency"


def test_who_meets_an_outage_makes_no_other_version(vault: VaultClient, monkeypatch: pytest.MonkeyPatch) -> None:
    vault.put("K", "old")
    in_child(lambda: vault.rotate("K", lambda: "left", lambda _: os._exit(0), lease=1))

    def unanswered(_: Plan) -> None:
        raise UnavailableError("no node answered in time")

    made: list[str] = []

    def generate() -> str:
        made.append("new")
        return "new"

    def again() -> bool:
        try:
            return vault.rotate("K", generate, lease=1).resumed
        except RotatingError:  # the lease of the dead
            return False

    with monkeypatch.context() as outage, pytest.raises(UnavailableError):
        outage.setattr(Plan, "commit", unanswered)
        eventually(again)
    eventually(again)
    assert vault.get("K") == "left"
    assert not made


@pytest.mark.parametrize("step", ["staged_before", "commit"])
def test_a_value_that_passed_outlasts_any_failure(vault: VaultClient, monkeypatch: pytest.MonkeyPatch, step: str) -> None:
    """The service has it, and nothing else does."""
    vault.put("K", "old")
    if step == "staged_before":
        in_child(lambda: vault.rotate("K", lambda: "in use", lambda _: os._exit(0), lease=1))

    def fail(_: Plan) -> None:
        raise IdentityError("the Workload API does not answer")

    def rotate(value: str) -> bool:
        with contextlib.suppress(RotatingError):  # the lease of the one before
            return bool(vault.rotate("K", lambda: value, lease=1))
        return False

    with monkeypatch.context() as outage, pytest.raises(IdentityError):
        outage.setattr(Plan, step, fail)
        eventually(lambda: rotate("in use"))
    eventually(lambda: rotate("another"))
    assert vault.get("K") == "in use"


def test_a_provisioners_staged_value_outlasts_a_failed_generator(
    vault: VaultClient, become: Callable[..., str], agent: str
) -> None:
    vault.put("K", "old")
    scope = vault.get_secret("K").scope
    become(f"/hexr/provisioner/{agent.partition('/')[0]}/ci")
    in_child(lambda: VaultClient().rotate("K", lambda: "in use", lambda _: os._exit(0), scope=scope, lease=1))

    def rotate() -> None:
        with contextlib.suppress(RotatingError):  # the lease of the dead
            provisioner.rotate("K", lambda: str(1 / 0), scope=scope)

    with VaultClient() as provisioner:
        with pytest.raises(ZeroDivisionError):
            eventually(rotate)
        assert any(v.pending for v in provisioner.versions("K", scope=scope))


def test_an_outage_inside_verify_is_no_verdict(vault: VaultClient) -> None:
    vault.put("K", "old")

    def verify(secret: Secret) -> None:
        try:
            raise ValueError(secret.reveal())
        except ValueError:
            down.get("admin")

    with VaultClient("127.0.0.1:9", timeout=0.1) as down, pytest.raises(UnavailableError) as raised:
        vault.rotate("K", lambda: SENTINEL, verify)
    assert SENTINEL not in "".join(traceback.format_exception(raised.value))
    assert [v.version for v in vault.versions("K") if v.pending] == [2]


def test_a_full_quota_inside_verify_is_no_verdict(vault: VaultClient) -> None:
    vault.put("K", "old")

    def verify(_: Secret) -> None:
        raise ThrottledError("there is no room", reason="QUOTA")

    with pytest.raises(UnavailableError):
        vault.rotate("K", lambda: "new", verify)
    assert [v.version for v in vault.versions("K") if v.pending] == [2]


ROTATOR = """
import sys
from hexr.vault import RotatingError, VaultClient, generators

def step(*_):
    print("step", flush=True)

vault = VaultClient(timeout=60)
while True:
    step()
    try:
        made = generators.key()
        vault.rotate("K", lambda: (step(), made())[1], step, on_rotate=step, lease=1, grace="1h")
    except RotatingError:
        pass
"""


@pytest.mark.long
def test_rotators_and_nodes_are_killed(monkeypatch: pytest.MonkeyPatch) -> None:
    """At random points: a reader never fails and never goes back, and the end is one version."""
    seed = random.randrange(1 << 32)
    logging.getLogger(__name__).warning("seed %d", seed)  # shown where it fails
    chance = random.Random(seed)
    errors: list[BaseException] = []
    seen: list[int] = [0]
    done = threading.Event()

    def read() -> None:
        try:
            with VaultClient() as vault:
                while not done.is_set():
                    secret = vault.get_secret("K")
                    assert secret.version >= seen[-1] and secret.reveal()
                    if secret.version > seen[-1]:
                        seen.append(secret.version)
        except BaseException as err:
            errors.append(err)

    with DevCluster(nodes=3) as shaky:
        for name, value in shaky.identity("acme/rotated").items():
            monkeypatch.setenv(name, value)
        with VaultClient(timeout=60) as vault:
            vault.put("K", "first")
            reader = threading.Thread(target=read)
            reader.start()
            try:
                for number in range(8):
                    victim = shaky.kill(leader_of(shaky)["id"]) if number % 4 == 1 else ""
                    rotate_and_die(chance.randrange(1, 9), chance.random() * 0.02)
                    if victim:
                        shaky.start_node(victim)
                final = finish(vault)
            finally:
                done.set()
                reader.join()
            assert errors == []
            assert len(seen) > 2
            assert vault.get_secret("K").version == final.version
            kept = [v for v in vault.versions("K") if not v.destroyed]
            assert [v.version for v in kept if v.current] == [final.version]
            assert not any(v.pending for v in kept)
            assert [v.version for v in kept if v.expires_at is None] == [final.version]


def rotate_and_die(steps: int, late: float) -> None:
    """A process that rotates, and is killed a moment after so many steps."""
    with subprocess.Popen([sys.executable, "-c", ROTATOR], stdout=subprocess.PIPE, env=dict(os.environ)) as process:
        assert process.stdout is not None
        try:
            for _ in range(steps):
                assert process.stdout.readline() == b"step\n"
            time.sleep(late)
        finally:
            process.kill()
