"""A response that belongs to another request is refused."""

from __future__ import annotations

import json

import pytest

from hexr import HexrError, VaultClient, _api
from hexr._net.connection import Connection

from .test_leaks import SENTINEL, dump


@pytest.mark.parametrize("batch", [False, True])
def test_another_secret_is_not_returned(vault: VaultClient, batch: bool) -> None:
    vault.put("MINE", "mine")
    vault.put("OTHER", SENTINEL)
    other, send = _api.batch(["OTHER"], None) if batch else _api.get("OTHER", None, None), Connection.send
    with pytest.MonkeyPatch.context() as patch, pytest.raises(HexrError, match="another path") as refused:
        patch.setattr(Connection, "send", lambda connection, _: send(connection, other))
        vault.get_many(["MINE"]) if batch else vault.get("MINE", "default")
    assert SENTINEL not in dump(refused.value, ours_only=True)
    assert vault.get("MINE") == "mine"


@pytest.mark.parametrize("results", [[], [{"path": "MINE", "secret": {"path": "OTHER"}}]])
def test_a_batch_must_answer_each_path(results: list[object]) -> None:
    assert "another path" in str(_api.batch(["MINE"], None).answer(200, json.dumps({"results": results}).encode()))
