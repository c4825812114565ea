"""The hook recognizes nock 15 and msw 3 by a private method of Node, so they run on each version that they support."""

import re

import pytest
from shell import Shell

CLIENTS = 5
AS_WITHOUT_HEXRD = ["mock"] * CLIENTS + ["ann"] * 2 * CLIENTS


@pytest.mark.parametrize("node", ["$HOOKS/node22/bin/node", "node"])
@pytest.mark.parametrize("package", ["nock", "msw"])
def test_only_unmocked_requests_reach_the_service(sh: Shell, node: str, package: str) -> None:
    done = sh.attempt(f"hexrd run --proxy=only -- {node} mocks.mjs {package}")
    assert done.stdout.split() == AS_WITHOUT_HEXRD, done.stderr
    assert "a mock may miss" not in done.stderr


@pytest.mark.parametrize("package", ["nock14", "msw2"])
def test_older_mocks(sh: Shell, package: str) -> None:
    remedy = "env HTTPS_PROXY= https_proxy="  # for axios, from docs/troubleshooting.md
    assert sh(f"hexrd run --proxy=only -- {remedy} $HOOKS/oldest/bin/node mocks.mjs {package}").split() == AS_WITHOUT_HEXRD


@pytest.mark.parametrize(
    "run", ["hexrd run --others deny", "hexrd run --sandbox --read $HOOKS", "NODE_USE_ENV_PROXY=1 hexrd run"]
)
def test_the_warning_has_a_remedy(sh: Shell, run: str) -> None:
    (remedy,) = re.findall("a mock may miss.*`(.*)`", sh(f"{run} --proxy=only -- node mocks.mjs msw 2>&1"))
    assert sh(f"{run} --proxy=only -- {remedy} node mocks.mjs msw").split()[:CLIENTS] == ["mock"] * CLIENTS


@pytest.mark.parametrize("node", ["$HOOKS/oldest/bin/node", "node"])
def test_an_axios_that_sends_no_connect(sh: Shell, node: str) -> None:
    _fetch, *others = sh(f"hexrd run --proxy=only -- {node} mocks.mjs nock13 axios1.15").split()  # nock 13 never mocks fetch
    assert others == AS_WITHOUT_HEXRD[1:]


def test_a_mock_that_loads_before_the_hook_gets_a_warning(sh: Shell) -> None:
    assert "a mock may miss" in sh("NODE_OPTIONS='--require nock' hexrd run --proxy=only -- node -e 1 2>&1")
