"""Which responses the SDK accepts, and when it reuses a connection."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Callable

import pytest

from hexr import AsyncVaultClient, UnavailableError, VaultClient
from hexr._workload import fetch
from hexr.testing import DevCluster

from . import tlsserver, workload
from .conftest import idle
from .test_server_identity import health
from .tlsserver import HEALTHY


@pytest.mark.usefixtures("patient")
@pytest.mark.parametrize("kind", ["sync", "async"])
@pytest.mark.parametrize(
    ("response", "reused"),
    [
        (HEALTHY, True),
        (b"HTTP/1.1 103 Early Hints\r\n\r\n" + HEALTHY, True),
        (b'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\na\r\n{"status":\r\n5\r\n"ok"}\r\n0\r\n\r\n', True),
        (HEALTHY.replace(b"OK", b"OK\r\nConnection: close"), False),
    ],
    ids=["plain", "informational", "chunked", "close"],
)
def test_reuse(
    cluster: DevCluster, become: Callable[..., str], agent: str, kind: str, response: bytes, reused: bool
) -> None:
    become(agent)

    async def twice(address: str) -> list[object]:
        if kind == "sync":
            with VaultClient(address) as blocking:
                return [blocking.health(), blocking.health()]
        async with AsyncVaultClient(address) as client:
            return [await client.health(), await client.health()]

    with tlsserver.serve(tlsserver.context(cluster, "/hexr/node/fake"), response) as server:
        assert asyncio.run(twice(f"127.0.0.1:{server.port}")) == [{"status": "ok"}] * 2
    assert (len(server.handshakes) < server.received.count(b"GET ")) is reused


@pytest.mark.parametrize("kind", ["sync", "async"])
@pytest.mark.parametrize("response", [b"a-value\r\n\r\n", HEALTHY], ids=["not HTTP", "too large"])
def test_a_bad_response(
    cluster: DevCluster, become: Callable[..., str], agent: str, monkeypatch: pytest.MonkeyPatch, kind: str, response: bytes
) -> None:
    become(agent)
    monkeypatch.setattr("hexr._net.connection.MAX_ANSWER", 14)
    with (
        tlsserver.serve(tlsserver.context(cluster, "/hexr/node/fake"), response) as server,
        pytest.raises(UnavailableError) as failed,
    ):
        health(server.port, kind, timeout=0.5)
    assert "a-value" not in f"{failed.value} {failed.value.__context__}"


@pytest.mark.usefixtures("patient")
def test_a_connection_that_closed_while_idle_is_not_reused(vault: VaultClient, monkeypatch: pytest.MonkeyPatch) -> None:
    vault.put("K", "v")
    (connection,) = idle(vault)
    assert connection.is_open()
    connection.stream.raw.shutdown(socket.SHUT_RDWR)
    assert not connection.is_open()
    monkeypatch.setattr(connection, "send", lambda _: pytest.fail("it was reused"))  # a retry would hide that
    assert vault.get("K") == "v"
    assert connection not in idle(vault)


def test_a_workload_response_larger_than_the_http2_window(
    cluster: DevCluster, agent: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    many = workload._svid(cluster, agent) * 500
    assert len(many) > 4 << 16
    monkeypatch.setattr(workload, "_svid", lambda *_: many)
    with workload.serve(cluster, [agent]) as address:
        assert len(fetch(address, 30)) == 500
