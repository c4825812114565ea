"""What the roles of a process share: clients, providers, caches, pools and threads."""

from __future__ import annotations

import asyncio
import copy
import inspect
import json
import multiprocessing
import pickle
import sys
import threading
from collections.abc import Callable
from concurrent.futures import Future, ProcessPoolExecutor, ThreadPoolExecutor
from functools import partial
from typing import Any

import pytest

from hexr import AsyncVaultClient, IdentityError, InvalidRequestError, VaultClient, hexr_agent, vault
from hexr.testing import DevCluster

from .crew import AS, as_main, as_researcher, as_writer, in_thread, who
from .crew import crew as crew


def by_role(function: Callable[..., Any], *args: object) -> list[Any]:
    return [declare(function)(*args) for declare in AS.values()]


def assert_only_shared(client: Any, own: list[str], advice: str) -> None:
    assert client.get("SHARED") == client.get("OVERRIDDEN", scope="spiffe://hexr.cloud/agent/acme/roles/*") == "shared"
    assert client.get("NOBODYS", "default") == "default"
    assert client.put("note", "for all") and "note" in client.list()
    reads = [partial(client.get, default=""), client.get_many, client.exists, client.versions, client.cloud_token]
    scoped = [client.get, client.delete, client.list, client.watch, partial(client.put, value="x")]
    scoped += [partial(client.rotate, generate=lambda: "x"), partial(client.set_rotation, every="1d")]
    calls = [partial(read, path) for read in reads for path in ["WHO", "OVERRIDDEN", *own]]
    for call in calls + [partial(call, "WHO", scope="researcher") for call in scoped]:
        with pytest.raises(IdentityError, match=advice):
            call()


def test_a_shared_client_has_a_cache_for_each_role() -> None:
    with as_main(lambda: VaultClient(cache_ttl=60))() as client:
        assert by_role(client.get, "WHO") == by_role(client.get, "WHO") == list(AS)
        for value in ("old", "new"):
            client.put("changing", value)
            assert by_role(client.get, "changing") == [value] * 3


@pytest.mark.usefixtures("patient")
def test_a_shared_async_client_follows_each_task() -> None:
    async def main() -> None:
        async with AsyncVaultClient() as client, as_researcher(lambda: AsyncVaultClient())() as hers:
            provider = copy.deepcopy(client.provider("WHO"))
            assert inspect.iscoroutinefunction(provider)
            assert await asyncio.gather(*by_role(provider)) == list(AS)
            with pytest.raises(IdentityError, match="another role"):
                await as_writer(hers.get)("WHO")

    asyncio.run(main())


def test_a_cached_property_has_a_value_for_each_role() -> None:
    class Config:
        key = vault.SecretProperty("WHO", cache=True)

    assert by_role(getattr, Config(), "key") == list(AS)


def test_a_roles_client_gives_other_roles_only_shared_secrets(cluster: DevCluster) -> None:
    with as_researcher(lambda: VaultClient(cache_ttl=60))() as hers:
        get = partial(hers.get, "WHO")
        assert get() == as_main(get)() == as_researcher(in_thread)(get) == "researcher"
        check = partial(assert_only_shared, hers, ["only/researcher", "only/writer"], r"VaultClient\(role=")
        as_writer(check)()
        as_writer(in_thread)(check)
    query = "audit query --operation get --path SHARED --output json"
    rows = cluster.run("/hexr/auditor/ben", cluster.program, *query.split()).stdout.splitlines()
    assert json.loads(rows[-1])["caller"].endswith("/writer")


def test_another_agents_client_stays_that_agents(become: Callable[..., str]) -> None:
    become("acme/roles/main,acme/press/editor")
    as_editor = hexr_agent("press", "acme", "editor")
    with as_main(lambda: VaultClient())() as client:
        assert as_editor(client.get)("SHARED") == "shared"
        with pytest.raises(IdentityError, match="another role"):
            as_editor(client.get)("WHO")


def test_a_pinned_client() -> None:
    with as_writer(lambda: VaultClient(role="researcher"))() as pinned:
        assert by_role(pinned.get, "WHO") == by_role(in_thread, pinned.provider("WHO")) == ["researcher"] * 3
    with pytest.raises(IdentityError, match="not the agent that it declares"):
        VaultClient(role="editor").get("SHARED")
    with pytest.raises(InvalidRequestError, match="role must be"):
        VaultClient(role="")


def test_providers_and_their_copies() -> None:
    with VaultClient() as client:
        for provider in (vault.provider, client.provider):
            assert by_role(copy.deepcopy(provider("WHO"))) == list(AS)
            assert by_role(in_thread, copy.deepcopy(as_writer(provider)("WHO"))) == ["writer"] * 3
    assert pickle.loads(pickle.dumps(as_writer(vault.provider)("WHO")))() == "writer"  # noqa: S301


def test_a_roles_bare_thread_gets_only_shared_secrets() -> None:
    with VaultClient(cache_ttl=60) as cached:
        assert cached.get("WHO") == "main"
        for client in (vault, cached):
            as_researcher(in_thread)(partial(assert_only_shared, client, [f"only/{role}" for role in AS], "thread"))
    assert as_researcher(in_thread)(as_writer(who)) == "writer"
    assert in_thread(who) == as_main(in_thread)(who) == "main"


def who_in_a_pool() -> str:
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(who).result()


@pytest.mark.parametrize("method", ["fork", pytest.param("spawn", marks=pytest.mark.long)])
def test_process_pools_carry_the_submitters_role(method: str) -> None:
    context = multiprocessing.get_context(method)
    with ProcessPoolExecutor(1, context) as executor:
        declare = hexr_agent("roles", "acme", "writer", does_not_pickle=threading.Lock())
        assert declare(lambda: executor.submit(who_in_a_pool))().result() == "writer"
        assert executor.submit(who).result() == "main"
    with as_researcher(context.Pool)(1) as pool:
        assert by_role(pool.apply, who) == by_role(lambda: next(pool.imap(func=who, iterable=[1]))) == list(AS)
        seen: list[str] = []
        as_writer(pool.map_async)(who, [1], callback=lambda roles: seen.extend([*roles, who()])).get()
        assert seen == ["writer"] * 2


def test_a_callback_runs_as_the_role_that_added_it() -> None:
    future: Future[list[str]] = Future()
    as_writer(lambda: future.add_done_callback(lambda done: done.result().append(who())))()
    as_researcher(future.set_result)([])
    assert future.result() == ["writer"]


ONE_ROLE = """
import threading
from concurrent.futures import ThreadPoolExecutor
before = threading.Thread.start, ThreadPoolExecutor.submit
from hexr import VaultClient, hexr_agent
client = VaultClient()

class Agent:
    __module__ = "crewai.stand_in"

    def run(self):
        client.put("OWN", "mine", scope="writer")
        threading.Thread(target=lambda: print(client.get("OWN"))).start()

hexr_agent("alone", "acme", "writer")(Agent()).run()
assert before == (threading.Thread.start, ThreadPoolExecutor.submit)
"""


@pytest.mark.parametrize("mesh", ["", ",/ns/mesh"])
def test_a_process_with_one_role_is_left_alone(cluster: DevCluster, mesh: str) -> None:
    done = cluster.run("acme/alone/writer" + mesh, "env", "HEXR_AGENT_NAME=alone", sys.executable, "-c", ONE_ROLE)
    assert (done.returncode, done.stdout) == (0, "mine\n"), done.stderr
