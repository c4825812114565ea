"""A process that is out of file descriptors is told so."""

from __future__ import annotations

import asyncio
import resource
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from unittest.mock import AsyncMock, MagicMock

import pytest

from hexr import HexrError, VaultClient, _identity, async_hexr_llm, hexr_llm
from hexr._net.cluster import shared
from hexr.testing import DevCluster

from .fakes import provider
from .test_llm_connections import question
from .test_processes import in_child

pytestmark = pytest.mark.skipif(sys.platform == "darwin", reason="its resolver and keychain may crash a forked child")


@contextmanager
def out_of_descriptors() -> Iterator[None]:
    """The body must fail, and name that cause. Use it in a child, so that pytest's own threads can still open files."""
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    with pytest.raises(HexrError, match="out of file descriptors"):
        resource.setrlimit(resource.RLIMIT_NOFILE, (3, limits[1]))
        try:
            yield
        finally:
            resource.setrlimit(resource.RLIMIT_NOFILE, limits)


@pytest.mark.parametrize("host", ["127.0.0.1", "localhost"])
def test_connecting_to_a_node(vault: VaultClient, cluster: DevCluster, host: str) -> None:
    address = cluster.nodes()[0]["address"].replace("127.0.0.1", host)

    def child() -> None:
        vault.health()
        shared.cache_clear()
        with out_of_descriptors():
            VaultClient(address).exists("K")
        assert not VaultClient(address).exists("K")

    assert in_child(child) == "None"


def test_fetching_an_svid(vault: VaultClient, monkeypatch: pytest.MonkeyPatch) -> None:
    vault.health()
    monkeypatch.setattr(_identity, "TIMEOUT", 0.1)

    def child() -> None:
        with out_of_descriptors():
            vault.exists("K")

    assert in_child(child) == "None"


def test_connecting_to_a_provider(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("openai._base_client.INITIAL_RETRY_DELAY", 0)
    blocking, asynchronous = MagicMock(get=lambda _: "sk-key"), MagicMock(get=AsyncMock(return_value="sk-key"))

    async def child() -> None:
        await async_hexr_llm(**question(server), vault=asynchronous)
        with out_of_descriptors():
            hexr_llm(**question(server), vault=blocking)
        with out_of_descriptors():
            await async_hexr_llm(**question(server), vault=asynchronous)

    with provider() as server:
        assert in_child(lambda: asyncio.run(child())) == "None"
