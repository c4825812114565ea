from collections.abc import Iterator
from pathlib import Path

import pytest
from company import admit_pipeline, connect_runner, put, renew_token, runner_processes, start_company
from nodes import temporary_shell
from shell import Shell, until


@pytest.fixture(scope="session")
def company() -> Iterator[Shell]:
    with temporary_shell(Path(__file__).parent, "CI", "SERVICES", "DB") as sh:
        connect_runner(sh)
        start_company(sh)
        admit_pipeline(sh)
        put(sh, "OPENAI_API_KEY", "openai")
        yield sh


@pytest.fixture
def sh(company: Shell) -> Shell:
    until("the end of the previous job", lambda: len(runner_processes(company)) == 1)
    renew_token(company)
    return company
