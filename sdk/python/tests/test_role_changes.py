"""A role that has its own secret cannot change the shared one by leaving out the scope."""

from __future__ import annotations

import asyncio
import inspect
import queue
import re
import uuid
from collections.abc import Callable
from typing import Any

import pytest

from hexr import AsyncVaultClient, IdentityError, InvalidRequestError, NotFoundError, VaultClient, vault
from hexr.vault import Rotator

from .crew import as_main, as_researcher, as_writer, in_thread
from .crew import crew as crew

SHARED = "spiffe://hexr.cloud/agent/acme/roles/*"

ARGUMENTS: dict[str, tuple[Any, ...]] = {
    "delete": (),
    "destroy": ("all",),
    "rollback": (),
    "rotate": (lambda: "rotated",),
    "set_rotation": ("1d",),
    "undelete": (),
}


@pytest.fixture
def path() -> str:
    """A path at which the agent, the researcher and main each have two versions."""
    path = uuid.uuid4().hex
    for scope in (None, "researcher", "main"):
        for value in ("old", "new"):
            vault.put(path, value, scope=scope)
    return path


def call(client: Any, method: str, path: str, **scope: str) -> None:
    if inspect.iscoroutine(result := getattr(client(), method)(path, *ARGUMENTS[method], **scope)):
        asyncio.run(result)


@pytest.mark.parametrize("client", [VaultClient, AsyncVaultClient, lambda: vault], ids=["sync", "async", "module"])
@pytest.mark.parametrize("method", ARGUMENTS)
def test_the_refusal_changes_nothing_and_its_advice_works(path: str, client: Any, method: str) -> None:
    if method == "undelete":
        vault.delete(path, scope=SHARED)
        vault.delete(path, scope="researcher")
    shared, own = (as_researcher(vault.versions)(path, scope=scope) for scope in (SHARED, "researcher"))

    with pytest.raises(InvalidRequestError, match="pass scope=") as refused:
        as_researcher(call)(client, method, path)
    assert refused.value.reason == "SHADOWED" and "researcher" not in str(refused.value)
    assert as_researcher(vault.versions)(path) == own

    (scope,) = re.findall('scope="(.*)"', refused.value.__notes__[-1])
    as_researcher(call)(client, method, path, scope=scope)
    assert scope == "researcher" and vault.versions(path, scope=SHARED) == shared


def test_main_cannot_destroy_the_shared_secret_by_mistake(path: str) -> None:
    with pytest.raises(InvalidRequestError, match="pass scope="):
        as_main(vault.destroy)(path, "all")
    assert as_writer(vault.get)(path) == "new"


def test_a_role_without_its_own_secret_needs_no_scope(path: str) -> None:
    for method in ("rollback", "rotate", "set_rotation", "delete", "undelete"):
        as_writer(call)(VaultClient, method, path)
    assert [declare(vault.get)(path) for declare in (as_writer, as_researcher)] == ["rotated", "new"]
    for missing in ("nobodys", "only/researcher"):
        with pytest.raises(NotFoundError):
            as_writer(vault.delete)(missing)


def test_a_role_can_name_the_shared_scope(path: str) -> None:
    as_researcher(vault.delete)(path, scope=SHARED)
    assert [declare(vault.exists)(path) for declare in (as_writer, as_researcher)] == [False, True]


def test_a_thread_of_the_role_is_refused_too() -> None:
    with pytest.raises(IdentityError, match="belongs to a role"):
        as_researcher(in_thread)(lambda: vault.delete("OVERRIDDEN"))
    assert as_writer(vault.get)("OVERRIDDEN") == "shared"


def test_a_rotator_reports_it_before_the_secret_is_due(path: str) -> None:
    errors: queue.Queue[Exception] = queue.Queue()
    generate: Callable[[], str] = ARGUMENTS["rotate"][0]
    with Rotator(VaultClient(role="researcher"), on_error=errors.put).add(path, generate):
        assert "pass scope=" in str(errors.get(timeout=120))
