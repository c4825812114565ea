"""When and where the client tries again. These tests need no cluster."""

from __future__ import annotations

import contextlib
import re
import time

import pytest

from hexr import (
    AccessDeniedError,
    HexrError,
    IdentityError,
    ThrottledError,
    UnavailableError,
    VersionConflictError,
)
from hexr._net.nodes import Nodes
from hexr._net.retry import Budget, Tries, backoff

from .conftest import REPOSITORY

NODES = (("a", 1), ("b", 2), ("c", 3))


def fail(tries: Tries, err: HexrError) -> float:
    """A try gets a connection to the current node, and ends with that error."""
    tries.epoch = tries._nodes.epoch
    return tries.pause(err)


def current(tries: Tries) -> tuple[str, int]:
    return tries._nodes.addresses[0]


def test_a_pause_stays_bounded_after_days_of_failures() -> None:
    assert 150 <= backoff(5000, first=1.0, longest=300.0) <= 450


def test_the_budget_makes_retries_wait(monkeypatch: pytest.MonkeyPatch) -> None:
    now = [100.0]
    monkeypatch.setattr("hexr._net.retry.time.monotonic", lambda: now[0])
    budget = Budget()
    assert [budget.take(30.0) for _ in range(100)] == [0.0] * 100
    waits = [budget.take(30.0) for _ in range(50)]
    assert waits == sorted(waits)
    assert waits[-1] == pytest.approx(1.0)
    now[0] += 10
    assert budget.take(30.0) == 0.0


def test_calls_that_gave_up_cost_later_ones_no_retry(monkeypatch: pytest.MonkeyPatch) -> None:
    now = [100.0]
    monkeypatch.setattr("hexr._net.retry.time.monotonic", lambda: now[0])
    nodes, budget = Nodes(NODES), Budget()
    for _ in range(5000):  # an outage
        with contextlib.suppress(UnavailableError):
            Tries(nodes, budget, 2.0).pause(UnavailableError("no"))
    now[0] += 3
    assert Tries(nodes, budget, 2.0).pause(UnavailableError("no")) == 0


def test_tries_go_round_and_end(monkeypatch: pytest.MonkeyPatch) -> None:
    now = [100.0]
    monkeypatch.setattr("hexr._net.retry.time.monotonic", lambda: now[0])
    tries = Tries(Nodes(NODES), Budget(), 30.0)
    err = UnavailableError("no")
    seen, pauses = [current(tries)], []
    for _ in range(8):
        pauses.append(fail(tries, err))
        seen.append(current(tries))
    assert sorted(seen[:3]) == list(NODES)
    assert pauses[:2] == [0, 0]  # the others first, at once
    assert all(0 < p <= 0.75 for p in pauses[2:])
    now[0] += 30
    with pytest.raises(UnavailableError):
        tries.pause(err)
    with pytest.raises(HexrError):
        Tries(Nodes(NODES), Budget(), 30.0).pause(HexrError("final"))


def test_a_refusal_is_no_failure_of_the_node() -> None:
    """A program that looks for an optional secret in each request keeps its connections and its retries."""
    nodes, budget = Nodes(NODES), Budget()
    order = nodes.addresses
    for _ in range(2000):
        with pytest.raises(AccessDeniedError):
            fail(Tries(nodes, budget, 30.0), AccessDeniedError("no", reason="DENIED"))
    assert nodes.addresses == order
    assert fail(Tries(nodes, budget, 30.0), UnavailableError("no")) == 0
    with pytest.raises(HexrError):
        fail(Tries(nodes, budget, 30.0), HexrError("no", reason="INTERNAL"))
    assert nodes.addresses[0] == order[2]


def test_a_silent_minority_is_no_lost_quorum(monkeypatch: pytest.MonkeyPatch) -> None:
    now = [100.0]
    monkeypatch.setattr("hexr._net.retry.time.monotonic", lambda: now[0])
    tries = Tries(Nodes((*NODES, ("d", 4), ("e", 5))), Budget(), 30.0, quorum_wait=2.5)
    for node in NODES:  # of five
        assert not tries.is_cluster_down()
        tries._nodes.note(node, accepted=False)
        now[0] += 13
    assert tries.is_cluster_down()
    tries._nodes.served()
    assert not tries.is_cluster_down()


def test_a_node_that_is_cut_off_is_no_lost_quorum(monkeypatch: pytest.MonkeyPatch) -> None:
    now = [100.0]
    monkeypatch.setattr("hexr._net.retry.time.monotonic", lambda: now[0])
    tries = Tries(Nodes(NODES), Budget(), 30.0, quorum_wait=2.5)
    cut_off = current(tries)
    for reason in ("OUTCOME_UNKNOWN", "NO_LEADER"):
        now[0] += 2.5
        fail(tries, UnavailableError("no", reason=reason))
    assert current(tries) != cut_off


@pytest.mark.parametrize(
    ("given", "learned", "script"),
    [
        ("L", "abc", "L:reset L:ok L:reset L:ok"),
        ("L", "abc", "L:paused a:silent L:electing L:electing a:silent L:ok"),
        ("L", "abc", "L:paused a:silent L:paused b:silent L:ok"),
        ("L", "abc", "L:busy L:busy L:busy L:ok"),
        ("L", "", "L:paused " * 9 + "L:ok"),
        ("abc", "", "a:silent b:electing c:electing a:silent b:electing c:ok"),
        ("LM", "abc", "L:reset M:ok M:reset L:ok L:reset M:ok"),
        ("a", "bc", "a:silent b:ok b:reset a:silent b:silent c:ok"),
        ("a", "bcde", "a:electing a:electing b:electing a:electing c:ok"),
        ("abc", "", "a:electing b:silent c:silent a:electing"),
        ("abc", "", "a:electing b:electing c:electing " * 2),
    ],
)
def test_routes(given: str, learned: str, script: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each step is an address and what it does. L and M are load balancers. Only a script's last step may end in an error."""
    now = [100.0]
    monkeypatch.setattr("hexr._net.retry.time.monotonic", lambda: now[0])
    nodes = Nodes(tuple((host, 1) for host in given))
    nodes.addresses = tuple((host, 1) for host in given + learned)
    tries, steps, turns = Tries(nodes, Budget(), 30.0, quorum_wait=2.5), script.split(), None
    while steps:
        host, kind = steps.pop(0).split(":")
        turns = turns or (address for number in range(100) for address in nodes.round(number))
        assert (node := next(turns)) == (host, 1), steps
        nodes.note(node, accepted=kind != "silent")
        if kind in ("silent", "paused"):
            now[0] += 0.5
            assert not tries.is_cluster_down()
            continue
        tries.epoch, turns = nodes.choose(node, node, nodes.epoch), None
        if kind == "ok":
            nodes.served()
            tries = Tries(nodes, Budget(), 30.0, quorum_wait=2.5)
            continue
        reason = "NO_LEADER" if kind == "electing" else ""
        now[0] += 2 if reason else 0
        err = ThrottledError("no", reason="TOO_MANY_IN_FLIGHT") if kind == "busy" else UnavailableError("no", reason=reason)
        with contextlib.nullcontext() if steps else pytest.raises(UnavailableError):
            tries.pause(err)


def test_a_client_soon_stays_where_it_is_if_all_nodes_shed(monkeypatch: pytest.MonkeyPatch) -> None:
    now = [100.0]
    monkeypatch.setattr("hexr._net.retry.time.monotonic", lambda: now[0])
    nodes = Nodes(NODES)
    for moves in (3, 6):
        tries = Tries(nodes, Budget(), 30.0)
        for _ in range(10):
            fail(tries, ThrottledError("no", reason="SHEDDING"))
        assert nodes.epoch == moves
        now[0] += 30


def test_calls_that_fail_together_move_once() -> None:
    nodes = Nodes(NODES)
    second, epoch = nodes.addresses[1], nodes.epoch
    for _ in range(2):
        nodes.leave(epoch)
    assert nodes.addresses[0] == second


def test_a_closed_cluster_keeps_its_node() -> None:
    tries = Tries(Nodes(NODES), Budget(), 30.0)
    first = current(tries)
    pauses = [fail(tries, UnavailableError("no", reason="CLOSED")) for _ in range(10)]
    assert current(tries) == first
    assert pauses[-1] >= 0.25


def test_one_bad_certificate_ends_no_call() -> None:
    tries = Tries(Nodes(NODES), Budget(), 30.0)
    for _ in range(3):
        tries.pause(UnavailableError("no", reason="OVERLOADED"))
        tries.pause(UnavailableError("no", reason="OVERLOADED"))
        tries.pause(HexrError("no", reason="NOT_A_NODE"))


def test_a_wrong_bundle_is_said_while_a_node_is_down() -> None:
    tries = Tries(Nodes(NODES), Budget(), 30.0)
    for reason in ("NOT_A_NODE", "NOT_REACHED"):
        tries.pause(UnavailableError("no", reason=reason))
    with pytest.raises(HexrError, match="the bundle"):
        tries.pause(HexrError("the bundle", reason="NOT_A_NODE"))


def test_no_quorum_is_said_soon(monkeypatch: pytest.MonkeyPatch) -> None:
    now = [100.0]
    monkeypatch.setattr("hexr._net.retry.time.monotonic", lambda: now[0])
    tries = Tries(Nodes(NODES), Budget(), 30.0, quorum_wait=2.5)
    now[0] += 10  # in a burst of calls, for a connection
    tries.begin()
    tries.pause(UnavailableError("no", reason="NO_LEADER"))
    for node in NODES[1:]:
        tries._nodes.note(node, accepted=False)
    now[0] += 2.5
    tries.pause(UnavailableError("no", reason="OUTCOME_UNKNOWN"))  # somebody led
    with pytest.raises(UnavailableError):
        tries.pause(UnavailableError("no", reason="NO_LEADER"))


def test_a_change_is_not_tried_for_longer_than_it_is_known() -> None:
    """The cluster remembers a request id for as long as api/hexr/v1 says."""
    minutes = re.search(r"const RetryFor = (\d+) \* time\.Minute", (REPOSITORY / "api/hexr/v1/retry.go").read_text())
    assert minutes
    tries = Tries(Nodes(NODES), Budget(), 3600.0, mutation=True)
    assert tries.deadline <= time.monotonic() + 60 * int(minutes[1])


def test_an_unknown_outcome_is_asked_for_where_it_was() -> None:
    nodes = Nodes(NODES)
    tries = Tries(nodes, Budget(), 30.0)
    first = current(tries)
    unknown = UnavailableError("unknown", reason="OUTCOME_UNKNOWN")
    assert fail(tries, unknown) == 0
    assert current(tries) == nodes.addresses[0] == first  # it is there, and knows the next leader
    _, second, third = nodes.addresses
    fail(tries, unknown)
    assert current(tries) == second
    fail(tries, unknown)
    assert current(tries) == second
    fail(tries, UnavailableError("no"))
    assert current(tries) == third


@pytest.mark.parametrize(
    ("last", "reason"),
    [
        (ThrottledError("no", reason="DISK_LOW"), "OUTCOME_UNKNOWN"),
        (AccessDeniedError("no", reason="BLOCKED"), "OUTCOME_UNKNOWN"),
        (IdentityError("no", reason="NO_IDENTITY"), "OUTCOME_UNKNOWN"),
        (AccessDeniedError("no", reason="DENIED"), "DENIED"),
        (AccessDeniedError("no", reason="WRONG_CLASS"), "WRONG_CLASS"),
        (ThrottledError("no", reason="QUOTA"), "QUOTA"),
        (VersionConflictError("no", reason="VERSION_CONFLICT"), "VERSION_CONFLICT"),
        (HexrError("no", code="INTERNAL", reason="CORRUPT"), "OUTCOME_UNKNOWN"),
    ],
)
def test_what_a_mutation_says_holds_for_all_its_tries(last: HexrError, reason: str) -> None:
    def end(*errors: HexrError, mutation: bool = True) -> HexrError:
        tries = Tries(Nodes(NODES), Budget(), 30.0, mutation)
        with pytest.raises(HexrError) as raised:
            for err in errors:
                tries.pause(err)
        return raised.value

    unreached, lost = UnavailableError("no", reason="NOT_REACHED"), UnavailableError("no")
    assert end(unreached, UnavailableError("no", reason="NO_LEADER"), last) is last
    assert end(lost, last, mutation=False) is last
    assert (
        end(UnavailableError("no", reason="OUTCOME_UNKNOWN"), UnavailableError("no", reason="OUTCOME_UNKNOWN"), last).reason
        == reason
    )
    assert end(lost, last).reason == end(lost, unreached, last).reason == reason


@pytest.mark.parametrize("last", ["NOT_REACHED", ""], ids=["silent", "cut off by the deadline"])
def test_a_lost_quorum_is_not_taken_for_a_broken_network(last: str) -> None:
    tries = Tries(Nodes(NODES), Budget(), 30.0)
    tries.pause(UnavailableError("no", reason="NO_LEADER"))
    tries.deadline = 0.0
    with pytest.raises(UnavailableError) as raised:
        tries.pause(UnavailableError("no", reason=last))
    assert raised.value.reason == "NO_LEADER"


def test_a_change_without_an_answer_has_an_unknown_outcome() -> None:
    for mutation, reason in ((True, "OUTCOME_UNKNOWN"), (False, "")):
        with pytest.raises(UnavailableError) as raised:
            Tries(Nodes(NODES), Budget(), 0.0, mutation).pause(UnavailableError("a node did not answer in time"))
        assert raised.value.reason == reason


def test_the_record_that_answers_stays() -> None:
    """The addresses that members advertise may be closed to this process, and the name may lead to a node that hangs."""
    name, record = ("hexrd.example", 1), ("10.0.0.2", 1)
    nodes = Nodes((name,))
    records = (("10.0.0.1", 1), record)
    nodes.resolved(name, records)
    nodes.choose(name, record, nodes.epoch)
    nodes.learn(NODES)
    assert (nodes.addresses[0], nodes.resolved(name, records)[0]) == (name, record)
