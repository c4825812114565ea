"""examples/service under load, while its cluster fails. Run by `make test-python-hosts`."""

from __future__ import annotations

import json
import shutil
import socket
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from urllib.request import urlopen

import pytest

from .brokered import Brokered, brokered
from .conftest import REPOSITORY, eventually

CALLERS = 8
SERVERS = {
    "gunicorn": "gunicorn --threads 8 --bind 127.0.0.1:{port} news:wsgi",
    "uvicorn": "uvicorn --no-access-log --port {port} news:asgi",
}


@contextmanager
def serving(site: Brokered, server: str, directory: Path) -> Iterator[str]:
    """Yields the service's URL before it has had any request."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]

    def listens() -> bool:
        assert process.poll() is None
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    shutil.copy(REPOSITORY / "examples" / "service" / "news.py", directory)
    command = site.command("acme/news/researcher", sys.executable, "-m", *SERVERS[server].format(port=port).split())
    with subprocess.Popen(command, cwd=directory) as process:
        try:
            eventually(listens)
            yield f"http://127.0.0.1:{port}/ask?question=Raft"
        finally:
            process.terminate()


@contextmanager
def load(url: str) -> Iterator[Callable[[], None]]:
    """Keeps asking, and raises if any request failed. It yields a function that waits until every caller got more answers."""
    answers, stop = [0] * CALLERS, threading.Event()

    def ask(caller: int) -> None:
        try:
            while not stop.is_set():
                with urlopen(url, timeout=120) as response:
                    assert json.load(response) == {"answer": "All is well."}
                answers[caller] += 1
        finally:
            stop.set()

    def await_answers() -> None:
        before = list(answers)
        eventually(lambda: stop.is_set() or all(now >= then + 5 for now, then in zip(answers, before, strict=True)))

    with ThreadPoolExecutor(CALLERS) as threads:
        results = threads.map(ask, range(CALLERS))
        try:
            yield await_answers
        finally:
            stop.set()
            list(results)


@pytest.mark.parametrize("server", SERVERS)
def test_no_request_fails(tmp_path: Path, server: str) -> None:
    with brokered(tmp_path) as site:
        site.put("acme/news", "SEARCH_KEY", "sk-search")
        site.put("acme/news", "OPENAI_API_KEY", "sk-hidden", "--broker openai")
        with serving(site, server, tmp_path) as url, load(url) as await_answers:
            await_answers()
            for follower in [node["id"] for node in site.cluster.nodes() if node["role"] != "leader"]:
                site.cluster.kill(follower, "STOP")
                await_answers()
                site.cluster.kill(follower, "CONT")
                await_answers()
            site.cluster.kill("leader")
            await_answers()
    assert {request.headers["authorization"] for request in site.openai.requests} == {"Bearer sk-hidden"}
    assert {request.headers["x-stainless-retry-count"] for request in site.openai.requests} == {"0"}
