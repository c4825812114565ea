"""All tests of a process share one cluster of three nodes; each has agents of its own."""

from __future__ import annotations

import gc
import itertools
import os
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from hexr import VaultClient, _identity
from hexr import vault as functions
from hexr._net.cluster import shared
from hexr._net.connection import Connection
from hexr._net.stream import Stream
from hexr.testing import DevCluster

REPOSITORY = Path(__file__).resolve().parents[3]
os.environ.setdefault("HEXRD_BIN", str(REPOSITORY / "bin" / "hexrd"))
for name in ("HEXR_ADDR", "HEXR_VAULT_URL", "HEXR_TRUST_DOMAIN", "HEXR_TENANT", "HEXR_AGENT_NAME", "SPIFFE_ENDPOINT_SOCKET"):
    os.environ.pop(name, None)

# CrewAI, its dependencies and the clouds' tools must not call home, or look for a metadata server.
NO_TELEMETRY = {
    "CREWAI_DISABLE_TELEMETRY": "true",
    "CREWAI_DISABLE_TRACKING": "true",
    "CREWAI_DISABLE_VERSION_CHECK": "true",
    "CREWAI_TRACING_ENABLED": "false",
    "LANGSMITH_TRACING": "false",
    "ANONYMIZED_TELEMETRY": "false",
    "AWS_EC2_METADATA_DISABLED": "true",
    "CLOUDSDK_COMPONENT_MANAGER_DISABLE_UPDATE_CHECK": "true",
    "CLOUDSDK_CORE_CHECK_GCE_METADATA": "false",
    "CLOUDSDK_CORE_DISABLE_USAGE_REPORTING": "true",
    "NO_GCE_CHECK": "true",
}
os.environ.update(NO_TELEMETRY)

pytest_plugins = ["pytester"]

# Flags for a pytest that a test starts. LangSmith's plugin would take most of its time.
INNER_PYTEST = ("-p", "no:cacheprovider", "-p", "no:langsmith_plugin")

# Anthropic's library has thousands of modules, and takes several times as long to import as OpenAI's.
PROVIDERS = ["openai", pytest.param("anthropic", marks=pytest.mark.long)]

BecomeFn = Callable[..., str]


def pytest_collection_finish() -> None:
    """Hides the imported libraries from the garbage collector. On a busy machine, a pass over them stops a test for seconds."""
    gc.freeze()


@pytest.fixture(scope="session")
def cluster() -> Iterator[DevCluster]:
    with DevCluster(nodes=3) as running:
        yield running
        for log in running.log.parent.glob("cluster/nodes/*/node.log"):
            assert b"panicked" not in log.read_bytes(), log.read_text()


_numbers = itertools.count(1)


@pytest.fixture
def agent() -> str:
    """TENANT/AGENT of an agent that nobody else is."""
    return f"acme/agent-{next(_numbers)}"


@pytest.fixture
def become(cluster: DevCluster, monkeypatch: pytest.MonkeyPatch) -> BecomeFn:
    """Makes this process an agent: become("acme/my-agent")."""

    def do(identity: str, svid_ttl: str = "0s") -> str:
        for name, value in cluster.identity(identity, svid_ttl=svid_ttl).items():
            monkeypatch.setenv(name, value)
        return identity

    return do


def fetch_svid() -> None:
    """Fetches this process's SVID now, so that a call with a short timeout does not spend it on that."""
    with VaultClient() as client:
        client.health()


@pytest.fixture
def patient(monkeypatch: pytest.MonkeyPatch) -> None:
    """For tests that count connections or calls, or open several at once: on a busy machine, those delay each other."""
    be_patient(monkeypatch)


def be_patient(monkeypatch: pytest.MonkeyPatch) -> None:
    """Clients wait for a slow node, and stay with it through an election."""
    limits = [
        "_net.wire._TIMEOUT",
        "_net.wire._QUORUM_WAIT",
        "_net.race.FIRST_TURN",
        "_cache.SILENCE",
        "_cache_watcher._BEGIN",
    ]
    for kind in ("_sync", "_async"):
        limits += [f"{kind}.transport.{name}" for name in ("_PROBE_AFTER", "_RETRY_AFTER")]
        limits.append(f"{kind}.watch.SILENCE")
    for limit in limits:
        monkeypatch.setattr(f"hexr.{limit}", 120.0)
    monkeypatch.setattr("hexr._net.retry.Tries._stays", lambda *_: True)


@pytest.fixture(autouse=True)
def own_connections() -> None:
    """Each test stands for a process, which knows nothing of the nodes that earlier tests saw."""
    shared.cache_clear()


@pytest.fixture
def streams(monkeypatch: pytest.MonkeyPatch) -> list[Stream]:
    """Every connection to a node that this test's identity attempts from now on. An earlier test's race may still be running."""
    made: list[Stream] = []

    def connect(record: Any, svid: Any) -> Stream:
        stream, source = Stream(record, svid), _identity.used_source()
        if source and any(own.spiffe_id == svid.spiffe_id for own in source.identities()):
            made.append(stream)
        return stream

    monkeypatch.setattr("hexr._net.race.Stream", connect)
    return made


def still_open(streams: list[Stream]) -> list[Stream]:
    return [stream for stream in streams if stream.raw.fileno() != -1]


def idle(vault: Any) -> list[Connection]:
    """The connections that the client could borrow."""
    return list(vault._transport.cluster.pool(vault._transport.svid)._idle)


def leader_of(cluster: DevCluster) -> dict[str, Any]:
    """The leader's entry in cluster.nodes(). It waits for the end of an election."""
    return eventually(lambda: [node for node in cluster.nodes() if node["role"] == "leader"])[0]


def eventually(what: Callable[[], Any]) -> Any:
    """Calls a function until its result is true, and returns that result."""
    end = time.monotonic() + 120
    while not (result := what()):
        assert time.monotonic() < end
        time.sleep(0.05)
    return result


@pytest.fixture
def vault(become: BecomeFn, agent: str) -> Iterator[VaultClient]:
    """A client of an agent of this test's own."""
    become(agent)
    with VaultClient() as client:
        yield client


@pytest.fixture
def two_secrets(become: BecomeFn, agent: str) -> None:
    """Makes this process an agent with two secrets, for the tests of decorators."""
    become(agent)
    functions.put("OPENAI_API_KEY", "sk-open")
    functions.put("db/pass-word.v1", "pw")
