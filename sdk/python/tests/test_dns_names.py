"""A client has one DNS name for all nodes, and that name leads to none that serves."""

from __future__ import annotations

import asyncio
import os
import socket
import subprocess
import sys
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from hexr import AsyncVaultClient, UnavailableError, VaultClient
from hexr._net.cluster import shared
from hexr.testing import DevCluster

from .conftest import eventually, fetch_svid, idle


@pytest.fixture
def records() -> list[str]:
    """Those of the name hexrd.example. The cluster's node is at the second."""
    return ["127.0.0.2", "127.0.0.1"]


@pytest.fixture
def port_of_name(cluster: DevCluster, records: list[str], monkeypatch: pytest.MonkeyPatch) -> int:
    """Makes the name resolve, and returns the port of the cluster's node."""
    if sys.platform != "linux":
        pytest.skip("only Linux has more loopback addresses than one")
    monkeypatch.setattr("hexr._net.retry._ELECTION_WAIT", 6.0)  # one test waits for it
    monkeypatch.setattr("hexr._net.nodes.shuffled", tuple)  # so that the bad records come first
    resolve = socket.getaddrinfo

    def with_name(host: str | bytes, *args: Any, **kwargs: Any) -> list[Any]:
        hosts = records if host in ("hexrd.example", b"hexrd.example") else [host]
        return [record for one in hosts for record in resolve(one, *args, **kwargs)]

    monkeypatch.setattr(socket, "getaddrinfo", with_name)
    return int(cluster.nodes()[0]["address"].rpartition(":")[2])


def test_a_name_for_all_nodes_leads_past_one_that_hangs(port_of_name: int, become: Callable[..., str], agent: str) -> None:
    become(agent)
    with socket.create_server(("127.0.0.2", port_of_name)), VaultClient(f"hexrd.example:{port_of_name}") as vault:
        assert not vault.exists("K")


def test_one_try_leads_past_the_records_of_deleted_pods(
    port_of_name: int, records: list[str], become: Callable[..., str], agent: str
) -> None:
    """A full accept queue drops packets, like an address that nobody has. Two seconds for each would exceed the timeout."""
    become(agent)
    records[:1] = ["127.0.0.2"] * 5
    dead = ("127.0.0.2", port_of_name)
    with (
        socket.create_server(dead, backlog=0),
        socket.create_connection(dead),
        VaultClient(f"hexrd.example:{port_of_name}", timeout=10) as vault,
    ):
        assert not vault.exists("K")


def test_a_call_without_time_for_a_second_record_leads_the_next_one_there(
    port_of_name: int, become: Callable[..., str], agent: str
) -> None:
    become(agent)
    fetch_svid()
    with (
        socket.create_server(("127.0.0.2", port_of_name)),
        VaultClient(f"hexrd.example:{port_of_name}", timeout=0.2) as vault,
    ):
        with pytest.raises(UnavailableError):
            vault.exists("K")
        assert eventually(lambda: idle(vault))[0].record == ("127.0.0.1", port_of_name)
        vault._transport.timeout = None
        assert not vault.exists("K")


@pytest.mark.long
def test_a_name_for_all_nodes_leads_past_one_that_lost_its_disk(
    cluster: DevCluster, port_of_name: int, records: list[str], become: Callable[..., str], agent: str, tmp_path: Path
) -> None:
    """Such a node accepts connections, but serves nothing and knows no members. The record of one that serves may come later."""
    port = port_of_name

    def listens() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.2", port)) == 0

    async def read_once_a_record_is_added() -> None:
        shared.cache_clear()  # as another process, which does not know the members
        records[1] = "127.0.0.3"  # nothing listens there
        async with AsyncVaultClient(f"hexrd.example:{port}") as vault:
            with pytest.raises(UnavailableError):
                await vault.get("K")
            records.append("127.0.0.1")
            assert await vault.get("K") == "v"

    start = ["start", f"--bind=127.0.0.2:{port}", f"--data-dir={tmp_path}/data", f"--unseal=file:{tmp_path}/key"]
    with subprocess.Popen([os.environ["HEXRD_BIN"], *start], env=cluster.identity("/hexr/node/empty")) as empty:
        try:
            eventually(listens)
            become(agent)
            with VaultClient(f"hexrd.example:{port}") as vault, vault.watch() as watch:
                vault.put("K", "v")
                assert next(watch).path == "K"
            asyncio.run(read_once_a_record_is_added())
        finally:
            empty.kill()


def test_a_resolver_that_hangs_holds_no_task_beyond_its_timeout(
    become: Callable[..., str], agent: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    become(agent)
    answer, gave_up = threading.Event(), threading.Event()

    def hang(*args: Any, **kwargs: Any) -> None:
        if not answer.wait(20):
            gave_up.set()
        raise socket.gaierror

    async def main() -> None:
        async with AsyncVaultClient() as vault:
            await vault.whoami()  # fetches the SVID
        monkeypatch.setattr(socket, "getaddrinfo", hang)
        async with AsyncVaultClient("hexrd.example:1", timeout=1) as vault:
            with pytest.raises(UnavailableError):
                await vault.get("K")
        answer.set()

    asyncio.run(main())
    assert not gave_up.is_set()
