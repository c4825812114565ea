"""A process whose SVIDs arrive one after the other."""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import anyio.to_thread
import pytest

from hexr import AsyncVaultClient, IdentityError, UnavailableError, VaultClient, _arrivals, _identity, hexr_agent, vault
from hexr.testing import DevCluster

from .conftest import BecomeFn, eventually
from .newpod import Relay, open_relay

Issue = Callable[..., None]


@pytest.fixture
def relay(agent: str, become: BecomeFn, patient: None, monkeypatch: pytest.MonkeyPatch) -> Iterator[Relay]:
    """Makes this a young process that looks for roles at each call. Each role's secret WHO is its name."""
    become(f"{agent}/main,{agent}/writer")
    for role in ("main", "writer"):
        with VaultClient(role=role) as client:
            client.put("WHO", role, scope=role)
    monkeypatch.setattr(_arrivals, "YOUTH", math.inf)
    monkeypatch.setattr(_arrivals, "WAIT", 120.0)
    monkeypatch.setattr(_arrivals, "INTERVAL", 0.0)
    monkeypatch.setattr(_identity, "_RETRY_RENEWAL", 120.0)
    with open_relay() as opened:
        monkeypatch.setenv("SPIFFE_ENDPOINT_SOCKET", opened.address)
        yield opened


@pytest.fixture
def issue(relay: Relay, cluster: DevCluster, agent: str) -> Issue:
    """Sets the process's SVIDs, by role or path."""

    def do(*roles: str) -> None:
        ids = ",".join(role if role.startswith("/") else f"{agent}/{role}" for role in roles)
        relay.target = cluster.identity(ids)["SPIFFE_ENDPOINT_SOCKET"]

    return do


def who(role: str | None = None, timeout: float | None = None) -> str:
    with VaultClient(role=role, timeout=timeout) as client:
        return client.get("WHO")


@pytest.mark.parametrize(("early", "late"), [("main", "writer"), ("writer", "main"), ("/ns/default", "writer")])
def test_a_declared_role_is_awaited_off_the_loop(issue: Issue, relay: Relay, agent: str, early: str, late: str) -> None:
    tenant, _, name = agent.partition("/")

    @hexr_agent(name, tenant, late)
    async def decorated() -> str:
        async with AsyncVaultClient() as client:
            return await client.get("WHO")

    async def arrive() -> None:
        await anyio.to_thread.run_sync(eventually, lambda: relay.connections > 3)
        issue(early, late)

    async def serve() -> None:
        async with AsyncVaultClient(role=late) as pinned:
            calls = [pinned.get("WHO"), *(decorated() for _ in range(45))]  # anyio has 40 threads, and arrive needs one
            assert list(await asyncio.gather(*calls, arrive())) == [*[late] * 46, None]

    issue(early)
    asyncio.run(serve())


def test_a_timeout_ends_only_its_own_wait(issue: Issue) -> None:
    issue("main")
    assert who() == "main"
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(who, "writer")
        with pytest.raises(UnavailableError, match="no SVID within the call's timeout"):
            who("writer", timeout=0.2)
        assert who("main") == "main"
        issue("main", "writer")
        assert waiting.result() == "writer"


def test_a_role_is_awaited_once(issue: Issue, monkeypatch: pytest.MonkeyPatch) -> None:
    issue("main")
    for wait in (0.2, math.inf):
        monkeypatch.setattr(_arrivals, "WAIT", wait)
        with pytest.raises(IdentityError, match="register the role") as refused:
            who("wirter")
        assert "`hexrd " not in "".join([str(refused.value), *refused.value.__notes__])


def test_an_older_process_does_not_wait_but_finds_what_has_arrived(issue: Issue) -> None:
    issue("main")
    assert who() == "main"
    _identity.source()._arrivals._until = time.monotonic()
    issue("main", "writer")
    assert who("writer") == "writer"
    with pytest.raises(IdentityError, match="register the role"):
        who("editor", timeout=60)


@pytest.mark.usefixtures("relay")
def test_a_dev_cluster_is_not_awaited(become: BecomeFn, agent: str) -> None:
    become(agent)
    with pytest.raises(IdentityError, match="pytest.mark.hexr") as refused:
        who("wirter", timeout=60)
    assert "Workload API" not in str(refused.value)


def test_code_without_a_role_moves_to_main_with_its_cache(issue: Issue) -> None:
    issue("writer")
    with VaultClient(cache_ttl=3600) as cached:
        assert [cached.get("WHO"), who()] == ["writer", "writer"]
        issue("writer", "main")
        assert [cached.get("WHO"), who()] == ["main", "main"]
        vault.put("WHO", "changed", scope="main")
        eventually(lambda: cached.get("WHO") == "changed")


def test_a_running_role_does_not_move_to_main(issue: Issue, agent: str) -> None:
    tenant, _, name = agent.partition("/")

    @hexr_agent(name, tenant, "writer")
    def write(shared: VaultClient) -> list[str]:
        issue("writer", "main")
        with ThreadPoolExecutor() as pool:
            return [shared.get("WHO"), pool.submit(shared.get, "WHO").result()]

    issue("writer")
    with VaultClient() as shared:
        assert write(shared) == ["writer", "writer"]


@pytest.mark.parametrize("declared", ["main", None])
def test_an_expired_role_is_named(
    become: BecomeFn, agent: str, monkeypatch: pytest.MonkeyPatch, declared: str | None
) -> None:
    become(f"{agent}/main,{agent}/writer")
    svid = _identity._svid
    monkeypatch.setattr(
        _identity, "_svid", lambda raw, known: svid(replace(raw, expires=0) if "/main" in raw.spiffe_id else raw, known)
    )
    with pytest.raises(IdentityError, match=f"expired: spiffe://hexr.cloud/agent/{agent}/main"):
        who(declared)
