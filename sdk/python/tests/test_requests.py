"""An agent asks for a secret that it lacks."""

from __future__ import annotations

import asyncio
import json
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from hexr import AsyncVaultClient, InvalidRequestError, NotFoundError, VaultClient, VersionConflictError
from hexr import vault as functions
from hexr.testing import DevCluster

from .conftest import eventually

PROVISIONER = "/hexr/provisioner/acme/ann"


def provisioner(cluster: DevCluster, *command: str, value: str = "") -> str:
    """What `hexrd` prints to a provisioner."""
    run = cluster.command(PROVISIONER, cluster.program, *command)
    return subprocess.run(run, input=value, capture_output=True, text=True, timeout=240, check=True).stdout


def test_the_secret_comes_with_the_answer(vault: VaultClient, cluster: DevCluster) -> None:
    asked = functions.request("crm/key", "for the weekly report")
    assert (asked.state, asked.path, asked.reason) == ("open", "crm/key", "for the weekly report")
    assert "crm" not in repr(asked)
    assert vault.request("crm/key", "please").id == asked.id
    provisioner(cluster, "request", "approve", str(asked.id), "--expires=1h", value="sk-1")
    assert vault.get("crm/key") == "sk-1"
    assert vault.request("crm/key", "for the weekly report").state == "approved"
    with pytest.raises(VersionConflictError):
        vault.request("crm/key", "again")
    with pytest.raises(InvalidRequestError, match="seconds"):
        vault.request("crm/other", "soon", wait="10m")  # pyright: ignore[reportArgumentType]
    with pytest.raises(InvalidRequestError, match="must be a str"):
        vault.request("crm/other", b"soon")  # pyright: ignore[reportArgumentType]


@pytest.mark.parametrize("kind", ["sync", "async"])
def test_wait_for_the_answer(vault: VaultClient, cluster: DevCluster, agent: str, kind: str) -> None:
    async def ask() -> tuple[str, str]:
        async with AsyncVaultClient() as client:
            asked = await client.request("crm/key", "for the weekly report", wait=60)
            return asked.state, asked.answer

    def ask_in_thread() -> tuple[str, str]:
        asked = vault.request("crm/key", "for the weekly report", wait=60)
        return asked.state, asked.answer

    with ThreadPoolExecutor() as pool:
        answer = pool.submit(ask_in_thread if kind == "sync" else lambda: asyncio.run(ask()))
        requests: list[str] = []

        def is_asked() -> bool:
            lines = map(json.loads, provisioner(cluster, "request", "list", "-o=json").splitlines())
            requests[:] = [str(line["id"]) for line in lines if f"/{agent}/" in line["scope"]]
            return bool(requests)

        eventually(is_asked)
        provisioner(cluster, "request", "deny", requests[0], "--reason=use the test account")
        assert answer.result() == ("denied", "use the test account")
    with pytest.raises(NotFoundError):
        vault.get("crm/key")
