"""Programs written against the first release keep working. Each old spelling warns once, at the caller's line."""

from __future__ import annotations

import asyncio
import inspect
import pickle
import pydoc
import queue
import subprocess
import sys
import warnings
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from hexr import (
    AccessDeniedError,
    AsyncVaultClient,
    HexrError,
    InvalidRequestError,
    NotFoundError,
    Secret,
    VaultClient,
    _deprecated,
    hexr_llm,
)
from hexr import vault as functions
from hexr.pytest_plugin import Canary
from hexr.testing import DevCluster
from hexr.vault import Rotated, Rotator

from . import tlsserver
from .fakes import provider
from .test_leaks import SENTINEL, dump

Done = Callable[[Any], Any]


@pytest.fixture(autouse=True)
def nothing_warned(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_deprecated, "_warned", set())


@contextmanager
def warns(*spellings: str) -> Generator[None]:
    """The body warns of exactly these, in this order, at its own lines."""
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        yield
    ours = [w for w in caught if str(w.message).startswith("hexr: ")]
    assert len(ours) == len(spellings), [str(w.message) for w in ours]
    for warning, spelling in zip(ours, spellings, strict=True):
        assert (warning.category, warning.filename) == (DeprecationWarning, __file__)
        assert spelling in str(warning.message)


@pytest.fixture(params=["sync", "async", "module"])
def old(request: pytest.FixtureRequest, vault: VaultClient) -> Iterator[tuple[Any, Done]]:
    """A client or hexr.vault, and a function that waits for the result of its call."""
    if request.param != "async":
        yield (vault if request.param == "sync" else functions), lambda result: result
        return
    with asyncio.Runner() as runner:
        client = AsyncVaultClient()
        yield client, runner.run
        runner.run(client.close())


def test_get_or_default(old: tuple[Any, Done], vault: VaultClient) -> None:
    client, done = old
    vault.put("K", "of the process", scope="main")
    with warns("get_or_default"):
        assert done(client.get_or_default("K", "default", "main")) == "of the process"
        assert done(client.get_or_default("NONE", default="default")) == "default"
        with pytest.raises(AccessDeniedError):
            done(client.get_or_default("K", "default", scope="spiffe://hexr.cloud/agent/other/agent/*"))


def test_the_second_argument_of_get_is_the_default(old: tuple[Any, Done]) -> None:
    client, done = old
    assert done(client.get("NONE", "main")) == "main"


def test_find_secrets(vault: VaultClient) -> None:
    async def find() -> Any:
        async with AsyncVaultClient() as client:
            return await client.find_secrets(iter(["K", "NONE"]), "main")

    vault.put("K", "v", scope="main")
    with warns("find_secrets"):
        for found in (vault.find_secrets(["K", "NONE"]), asyncio.run(find())):
            assert found["K"].reveal() == "v"
            assert isinstance(found["NONE"], NotFoundError)


def test_list_secrets(vault: VaultClient) -> None:
    vault.put("db/password", "v")
    with warns("list_secrets", "get_or_default"):
        from hexr.vault import list_secrets

        assert list_secrets("db/") == ["db/password"]
        assert pickle.loads(pickle.dumps(functions.get_or_default))("NONE", "default") == "default"  # noqa: S301


def test_arguments_by_position(old: tuple[Any, Done], vault: VaultClient) -> None:
    """Each call would reach the agent's scope if it lost the process's."""
    client, done = old
    vault.put("SHARED", "1")
    reads = {"get_bytes": ("SHARED",), "get_json": ("SHARED",), "get_secret": ("SHARED", 1), "versions": ("SHARED",)}
    reads |= {"get_secrets": (["SHARED"],), "get_many": (["SHARED"],)}
    with warns(*(f" {name}()" for name in (*reads, "exists", "list"))):
        for name, arguments in reads.items():
            with pytest.raises(NotFoundError):
                done(getattr(client, name)(*arguments, "main"))
        assert not done(client.exists("SHARED", "main"))
        assert done(client.list("", "main", overdue=False)) == []
    with warns(" put_json()", " put()", " set_rotation()", " delete()", " undelete()"):
        assert done(client.put_json("K", 1, "main", None, 0, "90d")) == 1
        assert done(client.put("K", "2", "main", {"owner": "ann"}, expected_version=1)) == 2
        assert done(client.set_rotation("K", "1d", "main")) is not None
        done(client.delete("K", "main"))
        assert done(client.undelete("K", "main")) == 2
    assert vault.get_secret("K", scope="main").metadata == {"owner": "ann"}


def test_calls_that_never_were_valid_stay_errors(old: tuple[Any, Done]) -> None:
    client, done = old
    with pytest.raises(TypeError):
        done(client.delete("K", "main", "more"))
    with pytest.raises(TypeError):
        done(client.put("K", "v", "main", scope="other"))
    with pytest.raises(AttributeError, match="get_or_defualt"):
        _ = client.get_or_defualt


def test_no_traceback_shows_the_value(old: tuple[Any, Done]) -> None:
    client, done = old
    with pytest.raises(DeprecationWarning) as as_error:  # by this suite's filter
        done(client.put("K", SENTINEL, "main"))
    with warns("put()"), pytest.raises(HexrError) as refused:
        done(client.put("K", SENTINEL, "main", None, 77))
    assert SENTINEL not in dump(as_error.value, ours_only=False) + dump(refused.value, ours_only=False)


def test_an_awaited_call_warns_at_its_line(vault: VaultClient) -> None:
    async def main() -> int:
        async with AsyncVaultClient() as client:
            await client.exists("K", "main")
            return sys._getframe().f_lineno - 1

    with pytest.warns(DeprecationWarning, match="exists") as caught:
        line = asyncio.run(main())
    assert (caught[0].filename, caught[0].lineno) == (__file__, line)


@pytest.mark.parametrize("kind", [VaultClient, AsyncVaultClient])
def test_verify_ssl_cannot_be_turned_off(kind: Any) -> None:
    with warns("verify_ssl"):
        assert "node:7443" in repr(kind("node:7443", verify_ssl=True))
    for off in (False, None, 0):
        with pytest.raises(InvalidRequestError, match="verify_ssl can't be turned off"):
            kind("node:7443", verify_ssl=off)


def test_value_is_hidden_from_inspectors() -> None:
    secret = Secret("K", SENTINEL)
    with warns():
        assert "value" not in dict(inspect.getmembers(secret))
    with warns("value"):
        assert secret.value == secret.value == SENTINEL
        with pytest.raises(InvalidRequestError, match="UTF-8"):
            _ = Secret("K", b"\xff").value


@pytest.mark.parametrize("shown", [VaultClient, AsyncVaultClient, functions, Rotator, hexr_llm, DevCluster, Canary])
def test_help_shows_only_the_current_spellings(shown: Any) -> None:
    text = pydoc.render_doc(shown) + " ".join(dir(shown))
    for spelling in ("get_or_default", "find_secrets", "list_secrets", "verify_ssl", "capture_content", "deprecated"):
        assert spelling not in text


def test_signatures_are_the_current_ones() -> None:
    for put in (VaultClient.put, AsyncVaultClient.put, functions.put):
        assert inspect.signature(put).parameters["scope"].kind is inspect.Parameter.KEYWORD_ONLY
    assert inspect.iscoroutinefunction(AsyncVaultClient.put)  # mock.create_autospec asks
    assert "metadata" not in inspect.signature(VaultClient.rotate).parameters


def test_a_script_sees_the_warning_by_default(tmp_path: Any) -> None:
    script = tmp_path / "agent.py"
    script.write_text("from hexr import Secret\nSecret('K', 'v').value\nSecret('K', 'v').value\n")
    said = subprocess.run([sys.executable, script], capture_output=True, text=True, check=True).stderr
    assert said.count("DeprecationWarning") == 1
    assert said.startswith(f"{script}:2: DeprecationWarning: hexr: `value` is deprecated; use Secret.reveal()")


def test_a_rotation_with_metadata(old: tuple[Any, Done], vault: VaultClient) -> None:
    client, done = old
    tested: list[Secret] = []
    vault.put("K", "old", metadata={"owner": "ann"})
    with warns("rotate(metadata=)"):
        assert done(client.rotate("K", lambda: "new", tested.append, "1h", metadata={"owner": "ben"})).version == 2
    assert tested[0].metadata == vault.get_secret("K").metadata == {"owner": "ben"}


@pytest.mark.parametrize("metadata", [{"owner": "x" * 1000}, {"owner": 3}, 3], ids=["by the node", "no text", "no dict"])
def test_refused_metadata_leaves_no_rotation_open(old: tuple[Any, Done], vault: VaultClient, metadata: Any) -> None:
    client, done = old
    vault.put("K", "old", metadata={"owner": "ann"})
    with warns("rotate(metadata=)"):
        with pytest.raises(InvalidRequestError) as refused:
            done(client.rotate("K", lambda: SENTINEL, metadata=metadata, lease=3600))
        assert SENTINEL not in dump(refused.value, ours_only=True)
        assert [(v.version, v.current) for v in vault.versions("K")] == [(1, True)]
        assert not done(client.rotate("K", generate=lambda: "new", metadata=None)).resumed
    assert vault.get_secret("K").metadata == {"owner": "ann"}


def test_metadata_is_refused_by_an_old_node_before_a_value_is_made(cluster: DevCluster, vault: VaultClient) -> None:
    body = b'{"error":{"code":"UNIMPLEMENTED","reason":"UNKNOWN_METHOD","message":"unknown","request_id":""}}'
    answer = b"HTTP/1.1 404 Not Found\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body)
    with tlsserver.serve(tlsserver.context(cluster, "/hexr/node/fake"), answer) as server:
        client: Any
        with (
            VaultClient(f"https://127.0.0.1:{server.port}") as client,
            warns("rotate(metadata=)"),
            pytest.raises(InvalidRequestError, match="hexrd upgrade finish") as refused,
        ):
            client.rotate("K", pytest.fail, metadata={"owner": "ben"})
    assert refused.value.reason == "UPGRADE_NEEDED"
    assert b"rotateBegin" not in server.received


def test_a_rotator_with_a_scope_for_one_secret(vault: VaultClient) -> None:
    rotated: queue.Queue[Rotated] = queue.Queue()
    vault.put("K", "old", scope="main", rotation="1s")
    with warns("add(scope=)", "add(metadata=)"):
        rotator = Rotator(vault, on_rotate=rotated.put).add("K", lambda: "new", scope="main", metadata={"by": "rotator"})
        with pytest.raises(InvalidRequestError, match="another scope"):
            Rotator(vault, scope="other").add("K", lambda: "new", scope="main")
    with rotator:
        assert rotated.get(timeout=120).scope.endswith("/main")
    secret = vault.get_secret("K", scope="main")
    assert (secret.reveal(), secret.metadata) == ("new", {"by": "rotator"})


def test_messages_for_a_model(vault: VaultClient) -> None:
    vault.put("OPENAI_API_KEY", "sk-test")
    messages = [{"role": "user", "content": "Why?"}]
    with provider() as server, warns("messages=", "capture_content="):
        hexr_llm(provider="openai", model="m", messages=messages, capture_content=False, base_url=server.url)
        with pytest.raises(InvalidRequestError):
            hexr_llm(provider="openai", model="m", prompt="Why?", messages=messages, base_url=server.url)
    assert [request.body for request in server.requests] == [{"model": "m", "messages": messages}]


def test_dev_cluster(cluster: DevCluster, agent: str) -> None:
    lifetime = (
        "import time; from hexr import VaultClient as V; v = V(); v.whoami(); print(v._transport.svid.expires - time.time())"
    )
    with warns("svid_ttl", "with cluster.identity", "command(svid_ttl=)"):
        with cluster.identity(agent, svid_ttl="") as environment:
            assert environment["HEXR_ADDR"] == cluster.identity(agent)["HEXR_ADDR"]
        command = cluster.command(agent, sys.executable, "-c", lifetime, svid_ttl="100s")
    assert 0 < float(subprocess.run(command, capture_output=True, check=True).stdout) <= 100


def test_the_leaks_of_a_canary() -> None:
    canary = Canary()
    canary.watch([canary.value])
    with warns("leaks"):
        assert canary.leaks() == canary.leaks() == ["the text of a list"]
    assert canary.new_leaks() == ["the text of a list"]  # so the test would still fail
