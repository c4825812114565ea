"""A process with three roles, for the tests that keep them apart. Each role's secret WHO holds the role's name."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from typing import Any

import pytest

from hexr import hexr_agent, vault
from hexr.testing import DevCluster

AS = {role: hexr_agent("roles", "acme", role) for role in ("main", "researcher", "writer")}
as_main, as_researcher, as_writer = AS.values()


@pytest.fixture(scope="module", autouse=True)
def crew(cluster: DevCluster) -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        for name, value in cluster.identity(",".join(f"acme/roles/{role}" for role in AS)).items():
            patch.setenv(name, value)
        patch.setenv("HEXR_AGENT_NAME", "roles")
        for path in ("SHARED", "OVERRIDDEN"):
            vault.put(path, "shared")
        vault.put("OVERRIDDEN", "researcher", scope="researcher")
        for role in AS:
            vault.put("WHO", role, scope=role)
            vault.put(f"only/{role}", role, scope=role)
        yield


class FrameworkObject:
    """Stands for a class of a tested framework. Only their objects can get a role."""

    __module__, __slots__ = "crewai.stand_in", ()


def who(*_: object) -> str:
    return vault.get("WHO")


def in_thread(function: Callable[[], Any]) -> Any:
    """Calls a function in a bare thread."""
    outcome: Future[Any] = Future()

    def run() -> None:
        try:
            outcome.set_result(function())
        except BaseException as err:
            outcome.set_exception(err)

    thread = threading.Thread(target=run)
    thread.start()
    thread.join()
    return outcome.result()
