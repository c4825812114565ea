"""The programs of docs/recipes.md and of the README, as they stand, against a cluster and a server that speaks OpenAI's wire format."""

from __future__ import annotations

import json
import os
import re
import runpy
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from dotenv import dotenv_values

from hexr import _default
from hexr import vault as functions
from hexr.testing import DevCluster

from .conftest import INNER_PYTEST, REPOSITORY
from .fakes import Provider, provider
from .laptop import open_laptop

SDK = REPOSITORY / "sdk" / "python"
RECIPES = SDK / "examples" / "recipes"
ME = "acme/my-agent"


@pytest.fixture
def server(become: Callable[..., str]) -> Iterator[Provider]:
    become(ME)
    functions.put("OPENAI_API_KEY", "sk-recipe")
    functions.put("SEARCH_KEY", "four")
    with provider() as running:
        yield running


@pytest.mark.long
@pytest.mark.parametrize("name", ["langchain_agent", "langgraph_graph", "openai_agents", "pydantic_ai_agent", "notebook"])
def test_agents(cluster: DevCluster, server: Provider, name: str) -> None:
    program = str(RECIPES / f"{name}.py")
    done = cluster.run(ME, sys.executable, program, env={"OPENAI_BASE_URL": server.url, "OPENAI_API_KEY": ""}, timeout=240)
    assert done.stdout == "All is well.\n", done.stderr
    assert {request.headers["authorization"] for request in server.requests} == {"Bearer sk-recipe"}
    assert "SEARCH_KEY" not in str([request.body for request in server.requests])  # no tool's schema has it


@pytest.mark.long
@pytest.mark.parametrize("block", [0, 1])
def test_the_readme(cluster: DevCluster, server: Provider, block: int) -> None:
    program = re.findall(r"^```python\n(.*?)^```$", (SDK / "README.md").read_text(), re.DOTALL | re.MULTILINE)[block]
    done = cluster.run(ME, sys.executable, "-c", program, env={"OPENAI_BASE_URL": server.url}, timeout=240)
    assert done.stdout == "All is well.\n", done.stderr


DOTENV = r"""
# as people write it
export PLAIN=1
PASSWORD=pa$$word$5#x   # a comment
JSON = '{"a": "it\'s # here"}'
TEXT="two
lines, a \"quote\" and \\n"
URL=postgres://u:${PLAIN}@db/${NONE:-x}
lower=yes
EMPTY=
OPENAI_API_KEY=sk-real-1234
GROQ_API_KEY=todo
"""


@pytest.mark.long
def test_a_dotenv_file(cluster: DevCluster, agent: str, tmp_path: Path) -> None:
    """`hexrd run` gives a program what python-dotenv gave it, and a placeholder for the key of a model."""
    file = tmp_path / ".env"
    file.write_text(DOTENV + "".join(f"V{i}={i}\n" for i in range(300)), newline="\r\n")
    tell = (
        "import json, os; from hexr import vault; print(json.dumps([dict(os.environ), vault.provider('OPENAI_API_KEY')()]))"
    )
    done = cluster.run(agent, cluster.program, "run", "--import", str(file), "--", sys.executable, "-c", tell)
    assert done.returncode == 0, done.stderr
    found, key = json.loads(done.stdout)
    assert key == "hexr~OPENAI_API_KEY"
    expected = dotenv_values(file) | {"OPENAI_API_KEY": key}
    assert {name: found.get(name) for name in expected} == expected


@pytest.mark.long
def test_a_key_that_only_brokers_use(tmp_path_factory: pytest.TempPathFactory) -> None:
    """The notebook needs no key of its own. Where the broker doesn't reach OpenAI, it says so itself."""
    with open_laptop(tmp_path_factory.mktemp("home")) as laptop:
        del laptop.env["HEXRD_UPSTREAM_CA"]  # the broker no longer trusts the stand-in
        (laptop.home / ".env").write_text("OPENAI_API_KEY=sk-real-1234\n")
        laptop.sh("hexrd run --import .env -- true; echo four | hexrd put SEARCH_KEY")
        assert "(UPSTREAM" in laptop.sh(f"hexrd run -- python '{RECIPES}/notebook.py'", status=1).stderr


def test_naming_keys_after_an_import(cluster: DevCluster, agent: str, tmp_path: Path) -> None:
    """A program that names a brokered key gets its placeholder. A plain key beside it goes past the broker."""
    file = tmp_path / ".env"
    file.write_text("OPENAI_API_KEY=sk-real-1234\nOTHER=sk-other\n")
    program = """
from hexr._llm import question
from hexr.vault import secrets_batch
secrets_batch("OPENAI_API_KEY", "OTHER")(lambda OPENAI_API_KEY, OTHER: print(OPENAI_API_KEY, OTHER))()
for secret in ("OPENAI_API_KEY", "OTHER"):
    asked = question("openai", "model", "prompt", None, secret, None, 1, {})
    print(asked.base_url[:16], asked.placeholder or asked.secret)
"""
    done = cluster.run(agent, cluster.program, "run", "--import", str(file), "--", sys.executable, "-c", program)
    want = ["hexr~OPENAI_API_KEY sk-other", "http://127.0.0.1 hexr~OPENAI_API_KEY", "https://api.open OTHER"]
    assert done.stdout.splitlines() == want, done.stderr


@pytest.mark.long
def test_fastapi(server: Provider) -> None:
    from fastapi.testclient import TestClient

    app = runpy.run_path(str(RECIPES / "fastapi_app.py"))["app"]
    with TestClient(app) as client:
        assert client.get("/search?query=x").json() == {"found": "results for x, found with a key of 4 characters"}
        assert "SEARCH_KEY" not in client.get("/openapi.json").text
        assert client.portal is not None
        client.portal.call(_close)  # its event loop ends here


async def _close() -> None:
    await _default.async_client().close()


@pytest.mark.long
def test_pytest() -> None:
    """Without a cluster."""
    command = [sys.executable, "-m", "pytest", "-q", *INNER_PYTEST, str(RECIPES / "test_agent.py")]
    done = subprocess.run(command, cwd=RECIPES, capture_output=True, text=True, check=False)
    assert "1 passed" in done.stdout, done.stdout


@pytest.mark.skipif(os.geteuid() != 0, reason="takes root")
def test_untrusted_code(become: Callable[..., str], agent: str) -> None:
    become(agent)
    run = runpy.run_path(str(RECIPES / "run_untrusted.py"))["run"]
    agent_socket = os.environ["SPIFFE_ENDPOINT_SOCKET"].removeprefix("unix:")
    steal = (
        "import os, socket\n"
        f"for steal in (lambda: socket.socket(socket.AF_UNIX).connect({agent_socket!r}), "
        "lambda: open(f'/proc/{os.getppid()}/environ').read()):\n"
        "    try: steal(); print('got it')\n"
        "    except OSError as err: print(type(err).__name__)"
    )
    assert run(steal) == "PermissionError\nPermissionError\n"


def test_the_page_shows_or_links_each_program() -> None:
    page = (REPOSITORY / "docs" / "recipes.md").read_text()
    shown = re.findall(r"^```python\n(.*?)^```$", page, re.DOTALL | re.MULTILINE)
    linked = [(RECIPES / name).read_text() for name in re.findall(r"/recipes/(\w+\.py)\)", page)]
    assert sorted(shown + linked) == sorted(path.read_text() for path in RECIPES.glob("*.py"))
