"""Who the process is, and whom it talks to."""

from __future__ import annotations

import asyncio
import contextlib
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator

import pytest

from hexr import (
    AccessDeniedError,
    AsyncVaultClient,
    IdentityError,
    UnavailableError,
    VaultClient,
    _identity,
    _whoami,
    hexr_agent,
)
from hexr._net.cluster import private
from hexr._net.wire import BaseTransport
from hexr._spiffe import Declared, is_node
from hexr.testing import DevCluster

from .conftest import eventually, idle
from .workload import serve


@pytest.fixture(autouse=True)
def no_sources(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_identity, "_sources", {})


@pytest.fixture
def short_wait(monkeypatch: pytest.MonkeyPatch) -> None:
    """For tests that never get an SVID."""
    monkeypatch.setattr(_identity, "TIMEOUT", 2.0)
    monkeypatch.setattr(_identity, "FIRST_TIMEOUT", 2.0)


@pytest.fixture
def whole_fetches(monkeypatch: pytest.MonkeyPatch) -> None:
    """The last fetch of a wait has little time, so on a busy machine its error would be that the Workload API is silent."""
    fetch = _identity.Source._fetch
    monkeypatch.setattr(_identity.Source, "_fetch", lambda source, _: fetch(source, 120.0))


def addresses(cluster: DevCluster) -> str:
    return ",".join(node["address"] for node in cluster.nodes())


def test_no_socket_is_said_at_once() -> None:
    with pytest.raises(IdentityError, match="--identity .* HEXR_CERT_FILE.* SPIFFE_ENDPOINT_SOCKET"):
        VaultClient("https://127.0.0.1:9").get("K")


@pytest.mark.usefixtures("short_wait")
@pytest.mark.parametrize(
    ("socket", "said"), [("unix:///nowhere/api.sock", "no SPIFFE Workload API"), ("none", "no SPIFFE Workload API")]
)
def test_missing_socket_is_said_within_seconds(monkeypatch: pytest.MonkeyPatch, socket: str, said: str) -> None:
    monkeypatch.setenv("SPIFFE_ENDPOINT_SOCKET", socket)
    began = time.monotonic()
    with pytest.raises(IdentityError, match=said):
        VaultClient("https://127.0.0.1:9").get("K")
    assert time.monotonic() - began < 3 * _identity.TIMEOUT


@pytest.mark.usefixtures("short_wait")
def test_a_tcp_address_is_not_taken_for_a_missing_socket(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SPIFFE_ENDPOINT_SOCKET", "tcp://127.0.0.1:8081")
    with pytest.raises(IdentityError, match="only over a Unix socket"):
        VaultClient("https://127.0.0.1:9").get("K")


@pytest.mark.usefixtures("short_wait", "whole_fetches")
def test_not_registered(cluster: DevCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    with serve(cluster, []) as address:
        monkeypatch.setenv("SPIFFE_ENDPOINT_SOCKET", address)
        with pytest.raises(IdentityError, match="check that it is registered"):
            VaultClient("https://127.0.0.1:9").get("K")


def test_a_new_pod_waits_for_its_registration(cluster: DevCluster, agent: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_identity, "TIMEOUT", 0.1)
    monkeypatch.setattr(_identity, "FIRST_TIMEOUT", 30.0)
    with serve(cluster, [agent], denials=2) as address:
        monkeypatch.setenv("SPIFFE_ENDPOINT_SOCKET", address)
        with VaultClient(addresses(cluster)) as vault:
            assert not vault.exists("K")


@pytest.mark.parametrize(("reason", "kept"), [("LOGIN_ENDED", False), ("SVID_EXPIRED", False), ("UNKNOWN_IDENTITY", True)])
def test_asking_who_we_are_replaces_a_dead_svid(vault: VaultClient, reason: str, kept: bool) -> None:
    vault.exists("K")
    asking = BaseTransport(private(()), Declared(spiffe_id="spiffe://hexr.cloud/pod"), None)
    asking.check_identity(IdentityError("refused", reason=reason))
    assert _identity.source().ready() == kept


@pytest.mark.usefixtures("short_wait")
def test_silent_workload_api(cluster: DevCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    with serve(cluster, [], silent=True) as address:
        monkeypatch.setenv("SPIFFE_ENDPOINT_SOCKET", address)
        with pytest.raises(IdentityError, match="did not respond"):
            VaultClient("https://127.0.0.1:9").get("K")


def get_in_a_second(url: str, kind: str) -> None:
    """A get with a timeout of 1 s. It must end long before an identity lookup gives up by itself."""
    began = time.monotonic()
    try:
        if kind == "sync":
            VaultClient(url, "acme", timeout=1).get("K")
        else:
            asyncio.run(AsyncVaultClient(url, "acme", timeout=1).get("K"))
    finally:
        assert time.monotonic() - began < 30


@pytest.mark.parametrize("kind", ["sync", "async"])
def test_timeout_bounds_the_wait_for_an_svid(cluster: DevCluster, monkeypatch: pytest.MonkeyPatch, kind: str) -> None:
    monkeypatch.setattr(_identity, "TIMEOUT", 60.0)
    with serve(cluster, [], silent=True) as address:
        monkeypatch.setenv("SPIFFE_ENDPOINT_SOCKET", address)
        with pytest.raises(UnavailableError, match="no SVID within .* did not respond"):
            get_in_a_second("https://127.0.0.1:9", kind)
        with _identity.source()._fetching, pytest.raises(UnavailableError, match="another call"):
            get_in_a_second("https://127.0.0.1:9", kind)


@pytest.mark.parametrize("kind", ["sync", "async"])
def test_timeout_bounds_asking_who_we_are(become: Callable[..., str], monkeypatch: pytest.MonkeyPatch, kind: str) -> None:
    monkeypatch.setattr("hexr._net.wire._TIMEOUT", 60.0)
    monkeypatch.setattr("hexr._net.wire._QUORUM_WAIT", 60.0)
    become("/ns/acme/sa/pod")  # only a node knows which agent that is
    with socket.create_server(("127.0.0.1", 0)) as silent, pytest.raises(UnavailableError):
        get_in_a_second(f"https://127.0.0.1:{silent.getsockname()[1]}", kind)


def test_the_declared_svid_is_chosen_not_the_first(cluster: DevCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    with serve(cluster, ["acme/first", "acme/second/a", "acme/second/b", "other/first"]) as address:
        monkeypatch.setenv("SPIFFE_ENDPOINT_SOCKET", address)
        monkeypatch.setenv("HEXR_ADDR", addresses(cluster))

        def scope(**declared: str) -> str:
            @hexr_agent(**declared)
            def main() -> str:
                vault = VaultClient()
                vault.put("WHO", "me")
                return vault.get_secret("WHO").scope

            return main()

        assert scope(name="first", tenant="other") == "spiffe://hexr.cloud/agent/other/first/*"
        assert scope(name="first", tenant="acme") == "spiffe://hexr.cloud/agent/acme/first/*"
        assert scope(name="second", tenant="acme", role="b") == "spiffe://hexr.cloud/agent/acme/second/*"
        with pytest.raises(IdentityError, match="several matching SVIDs") as several:
            scope(name="second", tenant="acme")
        assert [i.rpartition("/")[2] for i in several.value.found] == ["a", "b"]
        with pytest.raises(IdentityError, match="several matching SVIDs"):
            VaultClient().get("WHO")
        with pytest.raises(IdentityError, match="not the agent that it declares"):
            VaultClient(tenant="nobody").get("WHO")


def test_an_svid_that_the_cluster_does_not_know_is_asked_for_once(
    cluster: DevCluster, agent: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A pod in a mesh has such a one beside its agent's."""
    asked: list[str] = []
    ask = _whoami.ask
    monkeypatch.setattr(_whoami, "ask", lambda spiffe_id, *rest: (asked.append(spiffe_id), ask(spiffe_id, *rest))[1])
    with serve(cluster, [agent, "/mesh/sidecar"]) as address:
        monkeypatch.setenv("SPIFFE_ENDPOINT_SOCKET", address)
        monkeypatch.setenv("HEXR_ADDR", addresses(cluster))
        with VaultClient(tenant=agent.partition("/")[0]) as vault:
            for _ in range(5):
                vault.put("K", "v")
    assert asked == ["spiffe://hexr.cloud/mesh/sidecar"]


def test_a_valid_svid_outlives_a_refusal_while_the_workload_api_is_down(
    cluster: DevCluster, agent: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HEXR_ADDR", addresses(cluster))
    with VaultClient() as vault:
        with serve(cluster, [agent]) as address:
            monkeypatch.setenv("SPIFFE_ENDPOINT_SOCKET", address)
            vault.put("K", "v")
        with pytest.raises(IdentityError, match="not the agent that it declares"):
            VaultClient(tenant="nobody").get("K")
        assert vault.get("K") == "v"


def test_environment_is_checked_never_trusted(
    become: Callable[..., str], agent: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    become(agent)
    monkeypatch.setenv("HEXR_TENANT", "acme")
    monkeypatch.setenv("HEXR_AGENT_NAME", agent.partition("/")[2])
    assert VaultClient().exists("K") is False
    monkeypatch.setenv("HEXR_AGENT_NAME", "another")
    with pytest.raises(IdentityError, match="HEXR_AGENT_NAME") as wrong:
        VaultClient().exists("K")
    assert wrong.value.declared == "acme/another/*"
    assert wrong.value.found == (f"spiffe://hexr.cloud/agent/{agent}/main",)


POD = "spiffe://hexr.cloud/ns/{tenant}/sa/{agent}"


@pytest.mark.usefixtures("patient")
def test_a_client_stays_with_the_address_that_answers(become: Callable[..., str], agent: str) -> None:
    """Behind a load balancer the members' own addresses are silent. Watches, and the question who a pod is, must not try them."""
    become(agent)
    with socket.create_server(("127.0.0.1", 0)) as silent, VaultClient(tenant=agent.partition("/")[0], timeout=60) as vault:
        silent.setblocking(False)
        vault.put("K", "v")
        for _ in range(10):
            vault._transport.nodes.learn((silent.getsockname(),))
            with vault.watch():
                pass
        become("/ns/nobody/sa/knows-this")
        for _ in range(10):
            vault._transport.nodes.learn((silent.getsockname(),))
            with pytest.raises(IdentityError, match="hexrd identity add"):
                vault.get("K")
        with pytest.raises(BlockingIOError):
            silent.accept()


def test_an_agent_is_what_a_node_takes_it_for(
    cluster: DevCluster, become: Callable[..., str], agent: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    tenant, _, name = agent.partition("/")
    become(f"/ns/{tenant}/sa/{name}")

    def scope(tenant: str, name: str) -> str:
        @hexr_agent(name=name, tenant=tenant)
        def main() -> str:
            with VaultClient() as vault:
                vault.put("WHO", "me")
                return vault.get_secret("WHO").scope

        return main()

    def operator(*args: str) -> None:
        done = cluster.run("/hexr/operator/ann", cluster.program, "identity", *args)
        assert done.returncode == 0, done.stderr

    with pytest.raises(IdentityError, match="hexrd identity add") as unknown:
        scope(tenant, name)
    assert unknown.value.reason == "UNKNOWN_IDENTITY"
    with pytest.raises(IdentityError, match="hexrd identity add"):
        VaultClient().get("WHO")

    def knows_the_rule(node: str) -> bool:
        with VaultClient(node) as vault, contextlib.suppress(IdentityError):
            return not vault.exists("WHO")
        return False

    operator("add", POD)
    try:
        eventually(lambda: all(knows_the_rule(node["address"]) for node in cluster.nodes()))
        assert scope(tenant, name) == f"spiffe://hexr.cloud/agent/{agent}/*"
        with pytest.raises(IdentityError, match="not the agent that it declares") as wrong:
            scope(tenant, "another")
        assert wrong.value.found == (f"spiffe://hexr.cloud/agent/{agent}/main",)
        monkeypatch.setenv("HEXR_TENANT", tenant)

        async def get() -> str:
            async with AsyncVaultClient() as vault:
                return await vault.get("WHO")

        assert asyncio.run(get()) == "me"
    finally:
        operator("remove", POD)

    def read() -> None:
        with contextlib.suppress(AccessDeniedError):  # the node has yet to hear of the removal, and the log has not
            VaultClient().get("WHO")

    with pytest.raises(IdentityError, match="hexrd identity add"):
        eventually(read)


@pytest.fixture(scope="module")
def partner() -> Iterator[DevCluster]:
    """Of another trust domain."""
    with DevCluster(flags=["--trust-domain=partner.example"]) as running:
        yield running


def test_nodes_of_another_trust_domain(cluster: DevCluster, partner: DevCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HEXR_ADDR", addresses(cluster))
    with serve(partner, ["acme/bot"], federated=[cluster]) as address:
        monkeypatch.setenv("SPIFFE_ENDPOINT_SOCKET", address)
        with pytest.raises(IdentityError, match="set HEXR_TRUST_DOMAIN"):
            VaultClient().health()
        monkeypatch.setenv("HEXR_TRUST_DOMAIN", "hexr.cloud")
        assert VaultClient().health() == {"status": "ok"}
        with pytest.raises(IdentityError, match="needs an identity rule"):  # the cluster federates with nobody
            VaultClient().get("K")
        with pytest.raises(IdentityError, match="set HEXR_TRUST_DOMAIN"):  # its own is no more trusted
            VaultClient(addresses(partner)).health()


@pytest.mark.usefixtures("short_wait", "whole_fetches")
def test_a_trust_domain_without_a_bundle(partner: DevCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HEXR_TRUST_DOMAIN", "hexr.cloud")
    with serve(partner, ["acme/bot"]) as address:
        monkeypatch.setenv("SPIFFE_ENDPOINT_SOCKET", address)
        with pytest.raises(IdentityError, match="federate"):
            VaultClient("https://127.0.0.1:9").health()


@pytest.mark.long
def test_renewal_under_live_connections(become: Callable[..., str], agent: str) -> None:
    become(agent, svid_ttl="3s")
    with VaultClient() as vault:
        vault.put("K", "v")
        seen: set[float] = set()
        while len(seen) < 4:  # over several lives of an SVID
            assert vault.get("K") == "v"
            svid = vault._transport.svid
            assert svid is not None
            seen.add(svid.expires)


@pytest.mark.usefixtures("patient")
def test_an_unchanged_svid_keeps_its_connections(
    become: Callable[..., str], agent: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_identity, "_MAX_AGE", 0.0)
    become(agent)
    with VaultClient() as vault:
        vault.put("K", "v")
        first, sockets = vault._transport.svid, idle(vault)
        for _ in range(20):
            vault.get("K")
        assert vault._transport.svid is first
        assert idle(vault) == sockets


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_the_key_is_in_no_file(become: Callable[..., str], agent: str) -> None:
    """strace sees every file that is opened for writing while the key is loaded."""
    become(agent)
    code = (
        "import os, sys\n"
        "opened = []\n"
        "sys.addaudithook(lambda name, args: opened.append(args) if name == 'open' else None)\n"
        "from hexr import VaultClient\n"
        "VaultClient().exists('K')\n"
        "written = [a for a in opened if isinstance(a[0], str) and a[0] != os.devnull and a[2] & (os.O_WRONLY | os.O_RDWR | os.O_CREAT)]\n"
        "left = [os.readlink(f'/proc/self/fd/{n}') for n in os.listdir('/proc/self/fd') if os.path.islink(f'/proc/self/fd/{n}')]\n"
        "print(written, [name for name in left if 'memfd' in name])\n"
    )
    done = subprocess.run([sys.executable, "-B", "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout == "[] []\n"


@pytest.mark.parametrize(
    ("peer", "ok"),
    [
        ("spiffe://td/hexr/node/n1", True),
        ("spiffe://td/hexr/node/n1/x", False),
        ("spiffe://td/hexr/node/", False),
        ("spiffe://other/hexr/node/n1", False),
        ("spiffe://tdx/hexr/node/n1", False),
        ("spiffe://td/agent/a/b/hexr/node/n1", False),
        ("spiffe://td/hexr/operator/n1", False),
    ],
)
def test_nodes_are_told_by_their_ids(peer: str, ok: bool) -> None:
    assert is_node(peer, "td") is ok


def test_declared_matches_exactly() -> None:
    who = Declared("acme", "my-agent")
    assert who.matches("spiffe://td/agent/acme/my-agent/main")
    for other in ("acme/my-agent2/main", "acme/my/agent/main", "acme2/my-agent/main", "acme/my-agent"):
        assert not who.matches(f"spiffe://td/agent/{other}")
    assert Declared().matches("spiffe://td/hexr/provisioner/acme/ci")
    assert not who.matches("spiffe://td/hexr/provisioner/acme/my-agent/main")
