"""What the two clients do, against three nodes."""

from __future__ import annotations

import asyncio
import builtins
import math
import pickle
import re
import runpy
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

import hexr
from hexr import (
    AccessDeniedError,
    AsyncVaultClient,
    BatchError,
    InvalidRequestError,
    NotFoundError,
    Secret,
    VaultClient,
    VersionConflictError,
    _api,
    errors,
)
from hexr import vault as functions
from hexr.testing import DevCluster


class Blocking:
    """The asynchronous client, as the blocking one."""

    def __init__(self) -> None:
        self.loop = asyncio.new_event_loop()
        self.client = AsyncVaultClient()

    def __getattr__(self, name: str) -> Callable[..., Any]:
        method = getattr(self.client, name)
        return lambda *args, **kwargs: self.loop.run_until_complete(method(*args, **kwargs))

    def shut(self) -> None:
        self.loop.run_until_complete(self.client.close())
        self.loop.close()


@pytest.fixture(params=["sync", "async"])
def client(request: pytest.FixtureRequest, become: Callable[..., str], agent: str) -> Iterator[Any]:
    become(agent)
    if request.param == "sync":
        with VaultClient() as c:
            yield c
        return
    blocking = Blocking()
    yield blocking
    blocking.shut()


def test_put_and_get(client: Any) -> None:
    assert client.put("api-keys/openai", "sk-one", metadata={"owner": "ann"}) == 1
    assert client.put("api-keys/openai", "sk-two ☃\x00") == 2
    assert client.get("api-keys/openai") == "sk-two ☃\x00"
    first = client.get_secret("api-keys/openai", version=1)
    assert (first.reveal(), first.version, first.metadata) == ("sk-one", 1, {"owner": "ann"})
    assert first.path == "api-keys/openai"
    assert first.scope.endswith("/*")
    assert datetime.now(UTC) - first.created_at < timedelta(minutes=5)
    assert [v.version for v in client.versions("api-keys/openai")] == [1, 2]


def test_bytes_and_json(client: Any) -> None:
    client.put("raw", b"\xff\x00")
    assert client.get_bytes("raw") == b"\xff\x00"
    with pytest.raises(InvalidRequestError, match="get_bytes"):
        client.get("raw")
    client.put_json("conf", {"a": [1, None, "x"]})
    assert client.get_json("conf") == {"a": [1, None, "x"]}
    with pytest.raises(InvalidRequestError, match="not JSON"):
        client.get_json("raw")
    with pytest.raises(InvalidRequestError, match="JSON"):
        client.put_json("conf", object())


def test_compare_and_set(client: Any) -> None:
    assert client.put("K", "a", expected_version=0) == 1
    with pytest.raises(VersionConflictError) as conflict:
        client.put("K", "b", expected_version=0)
    assert conflict.value.reason == "VERSION_CONFLICT"
    assert client.put("K", "b", expected_version=1) == 2


def test_destroy(client: Any) -> None:
    client.put("K", "right")
    client.put("K", "wrong")
    client.destroy("K", version=2)
    assert not client.exists("K")
    assert client.list() == []
    assert client.get_secret("K", version=1).reveal() == "right"
    for none in (0, "0", None):
        with pytest.raises(InvalidRequestError):
            client.destroy("K", none)
    client.destroy("K", "all")
    with pytest.raises(NotFoundError):
        client.get_secret("K", version=1)
    with pytest.raises(InvalidRequestError, match="DESTROYED"):  # no conflict: reading it again would not help
        client.undelete("K")


def test_delete_and_undelete(client: Any) -> None:
    client.put("K", "a")
    assert client.exists("K")
    client.delete("K")
    assert not client.exists("K")
    with pytest.raises(NotFoundError):
        client.get("K")
    assert client.undelete("K") == 1
    assert client.get("K") == "a"


def test_list_shows_what_a_get_finds(client: Any) -> None:
    """The narrowest secret decides, even if it has no value."""
    for path in ("deleted", "destroyed", "live"):
        for scope in (None, None, "main", "main"):
            client.put(path, "x", scope=scope)
    client.delete("deleted", scope="main")
    client.destroy("destroyed", version=2, scope="main")
    assert client.list() == [path for path in ("deleted", "destroyed", "live") if client.get(path, None)] == ["live"]


def test_list_has_all_pages(client: Any) -> None:
    assert client.list() == []
    for name in ("b/1", "b/2", "a"):
        client.put(name, "x")
    assert client.list() == ["a", "b/1", "b/2"]
    assert client.list("b/") == ["b/1", "b/2"]


def test_a_list_resumes_at_its_page(client: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    paths = [f"p/{i:03}" for i in range(101)]  # a page has 100
    for path in paths:
        client.put(path, "x")
    failures: list[hexr.HexrError] = [
        errors.ThrottledError("slow down", reason="RATE_LIMITED"),
        errors.UnavailableError("the node stops", reason="STOPPING"),
    ]
    later_pages: list[bool] = []
    answer = _api.Request.answer

    def fail_later_pages(request: _api.Request[Any], status: int, body: bytes) -> Any:
        is_later = "page_token" in request.target
        if request.target.startswith("/v1/secrets?"):
            later_pages.append(is_later)
        return failures.pop() if is_later and failures else answer(request, status, body)

    monkeypatch.setattr(_api.Request, "answer", fail_later_pages)
    assert client.list() == paths
    assert later_pages == [False, True, True, True]


def test_missing(client: Any) -> None:
    assert not client.exists("nothing")
    assert client.get("nothing", "fallback") == "fallback"
    with pytest.raises(errors.SecretNotFoundError) as missing:
        client.get("nothing")
    assert (missing.value.code, missing.value.path) == ("NOT_FOUND", "nothing")
    assert len(missing.value.request_id) == 32
    assert "nothing" not in str(missing.value).split()[1:]  # its message begins with that word
    path, identity = missing.value.__notes__
    assert path == "path: nothing"
    assert re.fullmatch("identity: spiffe://hexr.cloud/agent/acme/agent-.*/main", identity)
    assert client.get("nothing", None) is None


def test_one_path_in_place_of_many(client: Any) -> None:
    client.put("KEY", "v")
    assert client.get_many("KEY") == {"KEY": "v"}
    assert list(client.get_secrets(["KEY", "NONE"], optional="NONE")) == ["KEY"]
    assert list(client.get_secrets([], optional=["KEY", "NONE"])) == ["KEY"]


def test_optional_paths_may_come_from_an_iterator(client: Any) -> None:
    assert client.get_secrets([], optional=iter(["NONE"])) == {}


def test_a_scope_that_is_no_text(client: Any) -> None:
    with pytest.raises(InvalidRequestError, match="scope"):
        client.get_many(["K"], scope=b"x")


def test_get_many(client: Any) -> None:
    names = [f"n/{i}" for i in range(120)]  # more than one batch takes
    for name in names[:3]:
        client.put(name, name.upper())
    assert client.get_many(names[:3]) == {n: n.upper() for n in names[:3]}
    with pytest.raises(BatchError) as missing:
        client.get_many(names)
    assert set(missing.value.missing) == set(names[3:])
    assert isinstance(missing.value, NotFoundError)
    assert names[3] not in str(missing.value)  # a model may see it
    assert any(names[3] in note for note in missing.value.__notes__)
    found = client.get_secrets(names[:4], optional=names[3:])
    assert [secret.path for secret in found.values()] == names[:3]


def test_health(client: Any) -> None:
    assert client.health() == {"status": "ok"}


@pytest.mark.parametrize("path", ["", "a//b", "../x", "a b", "é", "x" * 513, "a?b", "a:undelete", None, b"a"])
def test_bad_paths(client: Any, path: object) -> None:
    with pytest.raises(InvalidRequestError, match="path"):
        client.get(path)
    with pytest.raises(InvalidRequestError, match="path"):
        client.put(path, "v")


def test_bad_values(client: Any) -> None:
    for value in ("\ud800", 7, None):
        with pytest.raises(InvalidRequestError, match="value"):
            client.put("K", value)
    with pytest.raises(InvalidRequestError):
        client.put("K", "v", metadata=3)
    with pytest.raises(InvalidRequestError, match="JSON"):
        client.put_json("K", float("nan"))
    with pytest.raises(InvalidRequestError):
        client.put("K", "x" * (2 << 20))


@pytest.mark.parametrize("size", [500_000, 1_500_000, 3_000_000])
def test_oversized_requests(client: Any, size: int) -> None:
    with pytest.raises(InvalidRequestError) as in_body:
        client.put("K", "v", metadata={"label": "x" * size})
    with pytest.raises(InvalidRequestError) as in_url:
        client.get("K", scope="x" * size)
    assert in_body.value.reason == in_url.value.reason == "BODY_TOO_LARGE"


def test_scopes(cluster: DevCluster, become: Callable[..., str], agent: str) -> None:
    become(f"{agent}/main")
    with VaultClient() as main:
        main.put("SHARED", "s")
        main.put("OWN", "o", scope="researcher")
        with pytest.raises(AccessDeniedError):
            main.get("OWN")  # its supervisor may write, not read
    become(f"{agent}/researcher")
    with VaultClient() as researcher:
        assert researcher.get_many(["SHARED", "OWN"]) == {"SHARED": "s", "OWN": "o"}
        assert researcher.get_secret("OWN").scope.endswith("/researcher")
    become(f"{agent}/writer")
    with VaultClient() as writer:
        assert writer.get("SHARED") == "s"
        with pytest.raises(errors.PolicyDeniedError):
            writer.get("OWN")
        with pytest.raises(BatchError) as batch:
            writer.get_many(["SHARED", "OWN", "NONE"])
        assert (batch.value.denied, batch.value.missing) == (("OWN",), ("NONE",))
        assert isinstance(batch.value, AccessDeniedError)
        with pytest.raises(BatchError, match="Check the scope") as batch:
            writer.get_many(["NONE", "OWN"])
        assert batch.value.reason == "DENIED"
        with pytest.raises(AccessDeniedError):
            writer.exists("OWN")


def test_functions_of_the_module(become: Callable[..., str], agent: str) -> None:
    become(agent)
    v = hexr.vault
    assert v.put("K", "a") == 1
    assert v.get("K") == "a"
    assert v.put_json("J", [1]) == 1
    assert v.get_json("J") == [1]
    assert v.get_bytes("K") == b"a"
    assert isinstance(v.get_secret("K"), Secret)
    assert v.get("none", "d") == "d"
    assert v.get_many(["K"]) == {"K": "a"}
    assert v.list() == ["J", "K"]
    assert v.exists("K")
    assert [one.version for one in v.versions("K")] == [1]
    v.delete("K")
    assert v.undelete("K") == 1
    assert v.health() == {"status": "ok"}
    assert v.get_client() is v.get_client()
    assert v.provider("K")() == "a"
    assert str(v.whoami()) == f"{agent}/main"
    assert all(hasattr(v, name) and not name.startswith("_") for name in dir(v))
    assert {name for name in dir(VaultClient) if not name.startswith("_")} - {"close"} <= set(dir(v))


def test_a_star_import_hides_no_builtin() -> None:
    assert not set(functions.__all__) & set(dir(builtins))


def test_who_and_where(client: Any, agent: str) -> None:
    me = client.whoami()
    assert (f"{me.tenant}/{me.agent}", me.role) == (agent, "main")
    shown = repr(getattr(client, "client", client))
    assert re.fullmatch(rf"<(Async)?VaultClient {agent}/main at 127.0.0.1:\d+(,127.0.0.1:\d+){{2}}>", shown)


def test_a_provider_gives_the_newest_value_and_prints_none(become: Callable[..., str], agent: str) -> None:
    become(agent)

    async def main() -> str:
        async with AsyncVaultClient() as client:
            return await client.provider("K")()

    with VaultClient() as vault:
        key = vault.provider("K")
        vault.put("K", "sk-one")
        assert key() == "sk-one"
        vault.put("K", "sk-two")
        assert key() == asyncio.run(main()) == "sk-two"
        assert "sk-" not in repr(key)


def test_the_blocking_client_is_generated() -> None:
    script = runpy.run_path(str(Path(__file__).resolve().parent.parent / "scripts" / "unasync.py"))
    old = [path.name for path, text in script["generate"]().items() if path.read_text() != text]
    assert old == [], "run: python scripts/unasync.py"


@pytest.mark.long
def test_more_values_than_one_answer_has_room_for(vault: VaultClient) -> None:
    values = {f"large/{i}": chr(ord("a") + i % 26) * 65536 for i in range(66)}
    for path, value in values.items():
        vault.put(path, value)
    assert vault.get_many(values) == values


def test_bad_times(vault: VaultClient) -> None:
    for bad in (math.inf, math.nan, [1]):
        with pytest.raises(InvalidRequestError, match="finite"):
            vault.put("K", "v", rotation=bad)  # type: ignore[arg-type]
        with pytest.raises(InvalidRequestError, match="finite"):
            VaultClient(timeout=bad)  # type: ignore[arg-type]


def test_functions_can_go_to_another_process() -> None:
    assert pickle.loads(pickle.dumps(functions.get)) is functions.get  # noqa: S301
