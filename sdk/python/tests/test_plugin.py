"""The pytest plugin, in sessions of its own."""

from __future__ import annotations

from typing import Any

import pytest

from hexr import InvalidRequestError, VaultClient

from .conftest import INNER_PYTEST

SESSION = (*INNER_PYTEST, "-W", "error")


def test_a_real_vault(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(
        """
        import pytest
        from hexr import vault

        def test_one(hexr_vault):
            hexr_vault.put("K", "v")
            assert vault.get("K") == "v"  # what is called is the same agent

        def test_two(hexr_vault):
            assert hexr_vault.list() == []  # an agent of its own

        @pytest.mark.hexr(identity="acme/my-agent/researcher")
        def test_three(hexr_vault, hexr_cluster):
            hexr_vault.put("K", "v", scope="researcher")
            assert hexr_vault.get_secret("K").scope == "spiffe://hexr.cloud/agent/acme/my-agent/researcher"
            assert len(hexr_cluster.nodes()) == 1

        @pytest.mark.hexr("acme/bot")
        def test_four(hexr_vault):
            assert hexr_vault.whoami().agent == "bot"
        """
    )
    pytester.runpytest_subprocess(*SESSION, "--strict-markers").assert_outcomes(passed=4)


def test_a_brokered_key_is_not_faked(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch) -> None:
    """Under `hexrd run` the placeholder wins over the test's value, and the broker would send the real key."""
    monkeypatch.setenv("OPENAI_API_KEY", "hexr~OPENAI_API_KEY")
    pytester.makepyfile("def test_it(hexr_secrets): hexr_secrets({'OPENAI_API_KEY': 'x'})")
    result = pytester.runpytest_subprocess(*SESSION)
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["E *without `hexrd run`*"])


def test_secrets_without_a_cluster(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch) -> None:
    """No program, no network."""
    monkeypatch.setenv("HEXRD_BIN", "/none")
    pytester.makepyfile(
        """
        import asyncio, socket, pytest
        from hexr import AsyncVaultClient, NotFoundError, VaultClient, hexr_agent, vault
        from hexr.vault import secrets_batch

        key = vault.provider("OPENAI_API_KEY")  # as modules that are tested make their clients

        @pytest.fixture(autouse=True)
        def secrets(hexr_secrets, monkeypatch):
            hexr_secrets({"OPENAI_API_KEY": "x", "db/password": "y"})
            monkeypatch.setattr(socket.socket, "connect", None)

        @hexr_agent(name="my-agent", tenant="acme", role="writer")
        @secrets_batch(["OPENAI_API_KEY", "db/password"])
        def agent(OPENAI_API_KEY, db_password, NONE=None):
            return OPENAI_API_KEY, db_password, str(VaultClient().whoami())

        @hexr_agent(name="my-agent", tenant="acme")
        @secrets_batch(["OPENAI_API_KEY"])
        async def async_agent(OPENAI_API_KEY):
            return OPENAI_API_KEY

        def test_decorators():
            assert agent() == ("x", "y", "acme/my-agent/writer")
            assert asyncio.run(async_agent()) == "x"

        def test_clients():
            client = VaultClient()
            assert key() == "x"
            assert client.put("new", "1") == 1 and client.put("new", "2") == 2
            assert (client.get("new"), vault.get("new")) == ("2", "2")
            assert client.list() == ["OPENAI_API_KEY", "db/password", "new"] and client.exists("new")
            client.delete("new")
            assert not client.exists("new") and client.get("new", "d") == "d"
            with pytest.raises(NotFoundError):
                vault.get("new")
            with pytest.raises(Exception, match="hexr_vault"):
                client.versions("OPENAI_API_KEY")
            with pytest.raises(Exception, match="hexr_vault"):  # it would not keep processes apart
                client.put("new", "3", scope="other")
            assert client.put("new", "3") == 3

        def test_asynchronous():
            async def main():
                async with AsyncVaultClient(cache_ttl=60) as client:
                    return await client.get("OPENAI_API_KEY"), await client.get_many(["db/password"])
            assert asyncio.run(main()) == ("x", {"db/password": "y"})
        """
    )
    pytester.runpytest_subprocess(*SESSION).assert_outcomes(passed=3)


def test_a_client_of_a_real_cluster_is_redirected(vault: VaultClient, request: pytest.FixtureRequest) -> None:
    """A module may have made it before the fixture ran."""
    vault.put("K", "real")
    request.getfixturevalue("hexr_secrets")(K="fake")
    assert vault.get("K") == "fake"
    with pytest.raises(InvalidRequestError, match="hexr_vault"):
        next(vault.watch())


@pytest.mark.parametrize("fixture", ["vault", "hexr_secrets"])
def test_metadata_is_checked_as_by_a_node(request: pytest.FixtureRequest, fixture: str) -> None:
    request.getfixturevalue(fixture)
    most = {f"{number:064}": "é" * 128 for number in range(16)}
    wrong: list[Any] = [{"a": 1}, {"a": None}, {"": "b"}, {"é" * 33: "b"}, {"a": "é" * 129}, {**most, "a": "b"}]
    with VaultClient() as client:
        client.put("K", "v", metadata=most)
        for metadata in wrong:
            with pytest.raises(InvalidRequestError, match="metadata"):
                client.put("K", "w", metadata=metadata)
        assert client.get_secret("K").metadata == most


LEAKS = """
import base64, logging, sys, pytest
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider

trace.set_tracer_provider(TracerProvider())

class Leaky:
    def __init__(self, value): self.value = value
    def __repr__(self): return f"<Leaky {self.value}>"

def test_none(hexr_vault, hexr_canary):
    hexr_vault.put("K", hexr_canary.value)
    hexr_canary.watch(hexr_vault, hexr_vault.get_secret("K"))
    logging.getLogger("x").debug("nothing")

def test_log(hexr_canary):
    logging.getLogger("x").debug("it is %s", hexr_canary.value)

def test_extra(hexr_canary):
    logging.getLogger("x").info("it", extra={"it": hexr_canary.value})

def test_print(hexr_canary):
    print(base64.b64encode(b"xx" + hexr_canary.value.encode()).decode())

def test_span(hexr_canary):
    with trace.get_tracer("x").start_as_current_span("s") as span:
        span.set_attribute("a", hexr_canary.value)

def test_repr(hexr_canary):
    hexr_canary.watch(Leaky(hexr_canary.value))

@pytest.fixture
def careless(hexr_canary):
    yield
    print(hexr_canary.value)

def test_teardown(careless):
    pass

@pytest.fixture
def earlier():
    held = Leaky("")
    yield held
    logging.getLogger("late").debug(vars(held).pop("kept"))
    del held.value  # its repr fails from now on

def test_earlier_fixture(earlier, hexr_canary):
    earlier.kept = hexr_canary.value
    hexr_canary.watch(earlier)

def test_subtest(hexr_canary, subtests):
    with subtests.test():
        print(hexr_canary.value, file=sys.stderr)

def test_report(hexr_canary):
    assert hexr_canary.value == "x"
"""


def test_the_canary(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(LEAKS)
    result = pytester.runpytest_subprocess(*SESSION, "-vv", "--showlocals")
    result.assert_outcomes(passed=3, failed=7, errors=2)  # pytest counts a failed teardown beside its test
    for place in (
        "log of x",
        "log of late",
        "captured stdout call",
        "captured stdout teardown",
        "captured stderr call",
        "span s",
        "text of a Leaky",
        "report of the failure",
    ):
        result.stdout.fnmatch_lines([f"*the secret is in*{place}*"])
    assert "canary-" not in result.stdout.str()


@pytest.mark.long
def test_a_leak_is_no_expected_failure(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(
        """
        import pytest

        @pytest.mark.xfail
        def test_it(hexr_canary):
            print(hexr_canary.value)
            assert False
        """
    )
    assert pytester.runpytest_subprocess(*SESSION).ret == pytest.ExitCode.TESTS_FAILED


@pytest.mark.long
def test_the_canary_of_a_test_that_runs_again(pytester: pytest.Pytester) -> None:
    """As plugins for flaky tests do it. The third run ends before it has a canary."""
    pytester.makeconftest(
        """
        from _pytest.runner import runtestprotocol

        def pytest_runtest_protocol(item):
            for _ in range(3):
                runtestprotocol(item)
            return True
        """
    )
    pytester.makepyfile(
        """
        import pytest

        runs = iter(range(2))

        @pytest.fixture
        def twice():
            next(runs)

        def test_it(twice, hexr_canary):
            print(hexr_canary.value)
        """
    )
    result = pytester.runpytest_subprocess(*SESSION)
    result.assert_outcomes(failed=2, errors=1)
    assert result.ret == pytest.ExitCode.TESTS_FAILED
