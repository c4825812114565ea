"""The SDK against the table of refusals that the Go client is tested against too."""

from __future__ import annotations

import json

import pytest

from hexr import HexrError, _api
from hexr._net import wire
from hexr._net.nodes import Nodes
from hexr._net.retry import Budget, Tries

from .conftest import REPOSITORY

TABLE = (REPOSITORY / "client/testdata/retry_cases.txt").read_text()
CASES = [line.split() for line in TABLE.splitlines() if line.strip() and not line.startswith("#")]


def refusal(code: str, reason: str) -> HexrError:
    """What the SDK makes of a node's answer."""
    body = json.dumps({"error": {"code": code, "reason": reason, "message": "no", "request_id": "ab"}})
    err = _api.delete("K", None).answer(400, body.encode())
    assert isinstance(err, HexrError) and err.reason == reason
    return err


def reason_after(first: HexrError, last: HexrError) -> str:
    """The reason of a change that has time for two tries."""
    tries = Tries(Nodes((("a", 1), ("b", 2))), Budget(), 300.0, mutation=True)
    with pytest.raises(HexrError) as raised:
        tries.pause(first)
        tries.deadline = 0.0
        tries.pause(last)
    return raised.value.reason


@pytest.mark.parametrize(("code", "reason", "applied", "retried", "after_doubt"), CASES)
def test_retry_cases(code: str, reason: str, applied: str, retried: str, after_doubt: str) -> None:
    refused = refusal(code, reason)
    # A second refusal shows whether the client retried, and whether it then still doubted the first try.
    second = refusal("UNAUTHENTICATED", "SECOND_TRY")
    after_retry = {"no": second.reason, "maybe": "OUTCOME_UNKNOWN"}[applied]
    assert reason_after(refused, second) == {"both": after_retry, "python": after_retry, "neither": reason}[retried]

    no_answer = wire.failure(ConnectionResetError(), "K")
    assert reason_after(no_answer, refused) == {"refused": reason, "unknown": "OUTCOME_UNKNOWN"}[after_doubt]


def test_an_unrecognized_response_settles_no_doubt() -> None:
    garbled = _api.delete("K", None).answer(400, b"<html>")
    assert isinstance(garbled, HexrError)
    assert reason_after(wire.failure(ConnectionResetError(), "K"), garbled) == "OUTCOME_UNKNOWN"
