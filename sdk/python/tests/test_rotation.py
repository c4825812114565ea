"""Rotations: a new version becomes current only after it has passed its test."""

from __future__ import annotations

import asyncio
import base64
import time
import traceback
from collections.abc import Callable
from typing import Any

import pytest
import trio

from hexr import (
    AsyncVaultClient,
    InvalidRequestError,
    NotFoundError,
    RotatingError,
    Secret,
    VaultClient,
    VerifyError,
)
from hexr import vault as functions
from hexr._rotation import Plan
from hexr.vault import Rotated, generators

from .conftest import eventually

SENTINEL = "rotation-sentinel-3391"


def test_generators() -> None:
    assert len({generators.password(12)() for _ in range(50)}) == 50
    assert set(generators.password(500, "ab")()) == {"a", "b"}
    assert len(base64.urlsafe_b64decode(generators.key(32)() + "=")) == 32
    assert len(generators.raw_key(16)()) == 16
    for wrong in (
        lambda: generators.password(7),
        lambda: generators.password(8, "aa"),
        lambda: generators.key(15),
        lambda: generators.raw_key(1 << 17),
    ):
        with pytest.raises(InvalidRequestError):
            wrong()


@pytest.mark.parametrize(("name", "value"), [("grace", "1w"), ("grace", "120d"), ("lease", "1s"), ("lease", 0)])
def test_a_bad_argument_is_refused_before_a_value_is_made(vault: VaultClient, name: str, value: Any) -> None:
    vault.put("K", "old")
    with pytest.raises(InvalidRequestError, match=name):
        vault.rotate("K", lambda: pytest.fail("a value is made"), **{name: value})


def test_rotate(vault: VaultClient) -> None:
    vault.put("K", "old", metadata={"owner": "me"})
    told: list[Rotated] = []

    def verify(secret: Secret) -> None:
        assert (secret.reveal(), secret.version, secret.path, secret.metadata) == ("new", 2, "K", {"owner": "me"})
        assert vault.get("K") == "old"  # for everybody else
        assert [v.version for v in vault.versions("K") if v.pending] == [2]

    rotated = vault.rotate("K", lambda: "new", verify, grace="1h", on_rotate=told.append)
    assert told == [rotated]
    assert (rotated.version, rotated.previous, rotated.resumed) == (2, 1, False)
    assert rotated.previous_until is not None
    secret = vault.get_secret("K")
    assert (secret.reveal(), secret.version, secret.metadata) == ("new", 2, {"owner": "me"})
    assert vault.get_secret("K", version=1).reveal() == "old"
    assert [v.expires_at is None for v in vault.versions("K")] == [False, True]
    assert functions.rotate("K", generators.raw_key(16), grace=0).version == 3
    with pytest.raises(InvalidRequestError):
        vault.rotate("K", lambda: 1, lease=1)  # type: ignore[arg-type, return-value]
    with pytest.raises(InvalidRequestError, match="`put`"):
        vault.rotate("K", "a value")  # type: ignore[arg-type]
    with pytest.raises(InvalidRequestError, match="yield"):
        vault.rotate("K", generators.key(), lambda secret: (yield False))
    with pytest.raises(NotFoundError):
        vault.rotate("none", generators.key())


@pytest.mark.parametrize("how", ["raises", "says so", "finds no rows"])
def test_what_fails_its_test_is_discarded(vault: VaultClient, how: str) -> None:
    vault.put("K", "old")

    def verify(secret: Secret) -> int:
        if how == "raises":
            raise ConnectionError(f"can't log in with {secret.reveal()}")
        return False if how == "says so" else 0

    with pytest.raises(VerifyError) as failed:
        vault.rotate("K", lambda: SENTINEL, verify)
    assert failed.value.kind == ("ConnectionError" if how == "raises" else "")
    assert SENTINEL not in repr(failed.value) and failed.value.__context__ is None
    assert vault.get_secret("K").version == 1
    assert [v.version for v in vault.versions("K") if not v.destroyed] == [1]
    assert vault.rotate("K", lambda: "new").version == 3  # nobody has to wait for the lease


def test_the_blocking_client_runs_a_coroutine_that_verifies(vault: VaultClient) -> None:
    async def verify(secret: Secret) -> bool:
        return secret.reveal() == "good"

    vault.put("K", "old")
    with pytest.raises(VerifyError):
        vault.rotate("K", lambda: "bad", verify)
    vault.rotate("K", lambda: "good", verify)
    assert vault.get("K") == "good"


@pytest.mark.parametrize("asynchronous", [False, True])
def test_no_frame_of_ours_holds_the_value(vault: VaultClient, asynchronous: bool) -> None:
    vault.put("K", "old")

    def fail(secret: Secret) -> None:
        raise ValueError(secret.reveal())

    class Odd:
        def __repr__(self) -> str:
            return SENTINEL

    def put(_: Secret) -> None:
        vault.put("K", "put")

    def rotate(*args: Any, **kwargs: Any) -> None:
        async def main() -> None:
            async with AsyncVaultClient() as client:
                await client.rotate(*args, **kwargs)

        if asynchronous:
            asyncio.run(main())
        else:
            vault.rotate(*args, **kwargs)

    for generate, verify in ((lambda: SENTINEL, fail), (lambda: SENTINEL, put), (Odd, None)):
        with pytest.raises(functions.VaultError) as failed:
            rotate("K", generate, verify)
        assert failed.value.__cause__ is None and failed.value.__context__ is None
        frames = [frame for frame, _ in traceback.walk_tb(failed.value.__traceback__)]
        ours = [frame for frame in frames if "/hexr/_" in frame.f_code.co_filename]
        assert ours
        assert not any(SENTINEL in repr(value) for frame in ours for value in frame.f_locals.values())


LEASE = 4.0  # seconds in which any machine renews it; an election may take longer, so these tests use one node


@pytest.mark.long
def test_one_rotator_at_a_time_for_as_long_as_it_takes(hexr_vault: VaultClient) -> None:
    hexr_vault.put("K", "old")

    def verify(_: Secret) -> None:
        end = time.monotonic() + LEASE + 1  # it is kept
        with VaultClient() as other:
            while time.monotonic() < end:
                with pytest.raises(RotatingError):
                    other.rotate("K", lambda: "other")

    assert hexr_vault.rotate("K", lambda: "new", verify, lease=LEASE).version == 2
    assert hexr_vault.get("K") == "new"


@pytest.mark.long
@pytest.mark.usefixtures("hexr_vault")
def test_asynchronous() -> None:

    async def main() -> None:
        async with AsyncVaultClient() as vault:
            await vault.put("K", "old")
            told: list[Rotated] = []

            async def generate() -> str:
                return "new"

            async def verify(secret: Secret) -> bool:
                end = time.monotonic() + LEASE + 1
                while time.monotonic() < end:
                    with pytest.raises(RotatingError):
                        await vault.rotate("K", generate)
                return secret.reveal() == "new" and await vault.get("K") == "old"

            async def on_rotate(rotated: Rotated) -> None:
                told.append(rotated)

            rotated = await vault.rotate("K", generate, verify, on_rotate=on_rotate, lease=LEASE)
            assert told == [rotated] and rotated.version == 2
            with pytest.raises(VerifyError):
                await vault.rotate("K", generators.key(), lambda _: False)
            with pytest.raises(ZeroDivisionError):
                await vault.rotate("K", lambda: str(1 / 0))
            verifying = asyncio.Event()

            async def hang(_: Secret) -> None:
                verifying.set()
                await asyncio.sleep(600)

            given_up = asyncio.ensure_future(vault.rotate("K", lambda: "left", hang, lease=1))
            await verifying.wait()
            given_up.cancel()
            with pytest.raises(asyncio.CancelledError):
                await given_up

    asyncio.run(main())
    with VaultClient() as vault:  # the service may have the cancelled rotation's value already
        assert finish(vault).resumed
        assert vault.get("K") == "left"


def test_a_refused_renewal_is_no_lost_lease(vault: VaultClient, monkeypatch: pytest.MonkeyPatch) -> None:
    vault.put("K", "old")
    renewals: list[Plan] = []

    def refuse(plan: Plan) -> None:
        renewals.append(plan)
        raise functions.VaultError("the disk is low")

    monkeypatch.setattr(Plan, "renew", refuse)
    vault.rotate("K", lambda: "new", lambda _: eventually(lambda: len(renewals) > 1), lease=1)
    assert vault.get("K") == "new"


def test_on_trio(become: Callable[..., str], agent: str) -> None:
    become(agent)

    async def main() -> None:
        async with AsyncVaultClient(cache_ttl=600) as vault:
            await vault.put("K", "old")
            assert await vault.get("K") == "old"
            async with vault.watch(path="K") as watch:
                with pytest.raises(VerifyError):
                    await vault.rotate("K", lambda: "bad", lambda _: False)
                await vault.rotate("K", lambda: "new")
                assert (await anext(aiter(watch))).kind in ("destroy", "rotate")
                with trio.move_on_after(0.05):
                    async for _ in watch:
                        pass
                await vault.put("K", "put")
                async for change in watch:
                    if change.kind == "put":
                        break
            assert await vault.get("K") == "put"

    trio.run(main)


def test_a_put_in_between_stays(vault: VaultClient) -> None:
    vault.put("K", "old")
    with pytest.raises(functions.VaultError) as conflict:
        vault.rotate("K", lambda: "new", lambda _: vault.put("K", "put"))
    assert conflict.value.reason == "VERSION_CONFLICT"
    assert vault.get("K") == "put"


def finish(vault: VaultClient) -> Rotated:
    def rotate() -> Rotated | None:
        try:
            return vault.rotate("K", lambda: "last", grace="1h")
        except RotatingError:  # a lease of the dead
            return None

    return eventually(rotate)


def test_a_blocking_rotation_awaits_its_test_inside_an_event_loop(vault: VaultClient) -> None:
    vault.put("K", "old")

    async def verify(secret: Secret) -> bool:
        return secret.reveal() == "new"

    async def notebook() -> int:
        return vault.rotate("K", lambda: "new", verify).version

    assert asyncio.run(notebook()) == 2


def test_an_empty_scope_is_not_the_whole_agent(vault: VaultClient) -> None:
    vault.put("K", "old")
    for change in (
        lambda: vault.put("K", "new", scope=""),
        lambda: vault.rotate("K", lambda: "new", scope=""),
        lambda: vault.destroy("K", "all", scope=""),
    ):
        with pytest.raises(InvalidRequestError, match="scope is empty"):
            change()
    assert vault.get("K") == "old"
