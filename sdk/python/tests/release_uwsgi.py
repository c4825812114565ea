"""uWSGI imports an application, and then forks without Python's hooks. Run by `make test-python-hosts`."""

from __future__ import annotations

import json
import os
import socket
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import cycle
from pathlib import Path
from typing import Any
from urllib.request import urlopen

import pytest

from .brokered import brokered
from .conftest import eventually

WORKERS, SECRETS = 4, 48


@pytest.fixture(scope="module", params=["", "--threads 4", "--threads 4 --py-call-uwsgi-fork-hooks"])
def url(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    directory = tmp_path_factory.mktemp("uwsgi")
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = free.getsockname()
    flags = f"--master --processes {WORKERS} --need-app --die-on-term --disable-logging {request.param}".split()
    flags += ["--http-socket", "%s:%d" % address, "--virtualenv", sys.prefix]
    flags += ["--wsgi-file", str(Path(__file__).with_name("uwsgi_app.py"))]

    def listens() -> bool:
        assert process.poll() is None
        with socket.socket() as probe:
            return probe.connect_ex(address) == 0

    with brokered(directory) as site:
        site.openai.echoes = True
        site.put("acme/news", "OPENAI_API_KEY", "sk-hidden", "--broker openai")
        command = site.command("acme/news", f"{sys.prefix}/bin/uwsgi", *flags)
        with subprocess.Popen(command, cwd=directory, env={**os.environ, "SECRETS": str(SECRETS)}) as process:
            try:
                eventually(listens)
                yield "http://%s:%d" % address
            finally:
                process.terminate()


def get(url: str) -> Any:
    with urlopen(url, timeout=120) as response:
        return json.load(response)


def get_together(urls: list[str]) -> list[Any]:
    with ThreadPoolExecutor(4 * WORKERS) as callers:
        return list(callers.map(get, urls))


def await_cached(url: str, value: str) -> None:
    """Waits until every worker has served that value from its cache."""
    workers: set[int] = set()

    def all_have_it() -> bool:
        answers = get_together([f"{url}/cached"] * 8 * WORKERS)
        workers.update(answer["worker"] for answer in answers if answer["value"] == value and answer["is_cached"])
        return len(workers) == WORKERS

    eventually(all_have_it)


def test_every_response_belongs_to_its_request(url: str) -> None:
    paths = [f"K{number}" for number in range(SECRETS)]
    answers = get_together([f"{url}/{route}/{path}" for route, path in zip(cycle(["ask", "ask-async"]), paths)])
    assert answers == [[f"value of {path}", f"value of {path}", path] for path in paths]


def test_every_workers_cache_sees_a_rotation(url: str) -> None:
    await_cached(url, "old")
    assert get(f"{url}/rotate") == [2]
    await_cached(url, "new")
