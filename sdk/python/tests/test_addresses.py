"""Where a client looks for the cluster, and what it says when nobody is there."""

from __future__ import annotations

import socket
import sys
from collections.abc import Callable
from contextlib import ExitStack

import pytest

import hexr
from hexr import (
    AsyncVaultClient,
    InvalidRequestError,
    UnavailableError,
    VaultClient,
)
from hexr import vault as functions


def test_nobody_there(become: Callable[..., str], agent: str, monkeypatch: pytest.MonkeyPatch) -> None:
    become(agent)
    monkeypatch.setattr("hexr._net.wire._QUORUM_WAIT", 0.0)
    with VaultClient("https://127.0.0.1:9") as client:
        with pytest.raises(UnavailableError, match="HEXR_ADDR"):
            client.get("K")
        with pytest.raises(UnavailableError):  # a vault that can't be reached has no default
            client.get("K", "d")


@pytest.mark.parametrize(
    "url", ["http://a:1", "https://", "a", "https://u@a:1", "https://a/x", "a:b", "https://a:1?x", "a..b:1"]
)
def test_bad_addresses(url: str) -> None:
    with pytest.raises(InvalidRequestError, match="https://node"):
        VaultClient(url)


def test_a_list_of_addresses() -> None:
    with pytest.raises(InvalidRequestError, match="a single str"):
        VaultClient(["a:1"])  # pyright: ignore[reportArgumentType]


def test_outside_of_any_cluster() -> None:
    """The first error says what to do."""

    @hexr.hexr_agent(name="a", tenant="t")
    def main() -> None: ...

    for first in (VaultClient, AsyncVaultClient, main, lambda: functions.get("K")):
        with pytest.raises(hexr.HexrError, match="hexrd run"):
            first()


@pytest.mark.skipif(sys.platform != "linux", reason="elsewhere, a backlog of 0 means the default")
def test_a_node_that_cannot_be_reached_is_said_soon(
    become: Callable[..., str], agent: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Its host drops what is sent, as firewalls do: a full backlog does the same."""
    become(agent)
    with socket.create_server(("127.0.0.1", 0), backlog=0) as listener, ExitStack() as stack:
        for _ in range(3):
            filler = stack.enter_context(socket.socket())
            filler.setblocking(False)
            filler.connect_ex(listener.getsockname())
        for limit in ("wire._TIMEOUT", "retry._ELECTION_WAIT", "race._LIMIT"):  # none of these may be what ends the call
            monkeypatch.setattr(f"hexr._net.{limit}", 3600.0)
        with VaultClient(f"https://127.0.0.1:{listener.getsockname()[1]}") as client, pytest.raises(UnavailableError):
            client.get("K")


def test_vault_url_is_read_after_addr(become: Callable[..., str], agent: str, monkeypatch: pytest.MonkeyPatch) -> None:
    become(agent)
    monkeypatch.setenv("HEXR_ADDR", "")
    with VaultClient() as client:
        assert client.health() == {"status": "ok"}
