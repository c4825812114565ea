"""Each application behaves the same with its .env file and under hexrd."""

import re
from pathlib import Path

import pytest
from application import PROJECTS, Application
from services import KEYS, PAGE, PRIVATE_HOST, Services

APPLICATIONS = [
    Application(
        "background",
        start="./start.sh",
        result=f"curl -sS localhost:8000/summary?url={PAGE}",
        expected='"OpenAI knows: fact-page"',
        stop="kill $(cat server.pid)",
    ),
    Application(
        "browser",
        start="python agent.py",
        result="cat answer.txt",
        expected="browser-use: OpenAI knows: fact-page\nPlaywright: fact-page",
    ),
    Application(
        "celery",
        start="celery -A tasks worker --concurrency 2 --loglevel INFO --pidfile worker.pid",
        ready="grep 'ready[.]' ../terminal.log",
        result="python tasks.py",
        expected="OpenAI knows: fact-stripe (2 tokens)",
        # Celery expects the signal only in its main process.
        stop="kill $(cat worker.pid) && while test -e worker.pid; do sleep 0.1; done",
    ),
    Application("crewai", start="crewai run", result="cat report.md", expected="OpenAI knows: fact-serper"),
    Application(
        "jupyter",
        start="jupyter lab --no-browser --allow-root --IdentityProvider.token=login",
        ready="curl -f localhost:8888/api",
        result="python ask.py | grep -vx 'cannot find .env file'",  # %dotenv notices that the file has moved
        expected="OpenAI knows: fact-page fact-serper",
    ),
    Application(
        "langgraph",
        start="uv run langgraph dev --no-browser",
        ready="curl -f localhost:2024/ok",
        result="python ask.py",
        expected="OpenAI knows: fact-tavily",
    ),
    Application(
        "next",
        dotenv=".env.local",
        start="npm run dev",
        ready="curl localhost:3000/api/preview -X OPTIONS",
        result=rf"curl -sS -w '\n' 'localhost:3000/api/{{chat,preview?url={PAGE},preview?url=https://{PRIVATE_HOST}}}'",
        expected="OpenAI knows: fact-stripe\nfact-page\nrefused a private address",
    ),
    Application(
        "pm2",
        start="npm start",
        result="curl -sS localhost:3100/ask",
        expected="OpenAI knows: fact-page fact-serper",
        stop="npx pm2 kill",
    ),
    Application("researcher", start="python research.py", result="cat report.md", expected="OpenAI knows: fact-page"),
    Application(
        "slack",
        start="npm run dev",
        ready="test -s sent.txt",
        result="cat sent.txt",
        expected="Anthropic knows: fact-slack",
    ),
    Application(
        "telegram",
        start="python bot.py",
        ready="test -s sent.txt",
        result="cat sent.txt",
        expected="Anthropic knows: fact-telegram",
    ),
]


def test_every_project_is_run() -> None:
    assert {app.project for app in APPLICATIONS} == {folder.name for folder in PROJECTS.iterdir()}


@pytest.mark.parametrize("app", APPLICATIONS, ids=lambda app: app.project)
def test_same_under_hexrd(app: Application, services: Services, tmp_path: Path, pytestconfig: pytest.Config) -> None:
    if app.project not in pytestconfig.getoption("project"):
        pytest.skip("not in APP")

    services.requests = with_dotenv = set()
    with app.checkout(tmp_path / "dotenv") as sh:
        keys = real_keys(sh(f"cat {app.dotenv}"))
        result, _ = app.run(sh)
    assert result == app.expected, "the application fails without hexrd"
    assert {key for request in with_dotenv for key in request.keys} == keys

    services.requests = under_hexrd = set()
    with app.checkout(tmp_path / "hexrd") as sh:
        try:
            print(sh(f"hexrd run --import {app.dotenv} --proxy -- true 2>&1 && rm {app.dotenv}"))
            result, terminal = app.run(sh, "hexrd run --")
            readable = real_keys(sh("hexrd run -- env"))
        finally:
            sh("hexrd dev stop")
    assert result == app.expected
    assert under_hexrd == with_dotenv
    assert len(re.findall("hexrd: .*", terminal)) <= 1
    assert not readable


def test_langgraph_loads_the_rewritten_file(services: Services, tmp_path: Path, pytestconfig: pytest.Config) -> None:
    """`langgraph dev` lets the file override its environment, and only the file has MODEL."""
    app = next(app for app in APPLICATIONS if app.project == "langgraph")
    if app.project not in pytestconfig.getoption("project"):
        pytest.skip("not in APP")

    services.requests = set()
    with app.checkout(tmp_path) as sh:
        keys = real_keys(sh("echo OPENAI_BASE_URL=https://api.openai.com/v1 >>.env && cat .env"))
        try:
            print(sh("hexrd run --import .env --proxy --rewrite -- true 2>&1"))
            result, terminal = app.run(sh, "hexrd run --")
            environment = sh("hexrd run -- env")
        finally:
            sh("hexrd dev stop")
        assert not real_keys(environment + sh("cat .env"))
    assert result == app.expected
    assert {key for request in services.requests for key in request.keys} == keys
    assert "MODEL=gpt" not in environment
    assert len(re.findall("hexrd: .*", terminal)) <= 1


def test_pm2_is_already_running(services: Services, tmp_path: Path, pytestconfig: pytest.Config) -> None:
    """The servers are then children of pm2's daemon, and no descendants of the run."""
    app = next(app for app in APPLICATIONS if app.project == "pm2")
    if app.project not in pytestconfig.getoption("project"):
        pytest.skip("not in APP")

    with app.checkout(tmp_path) as sh:
        try:
            sh("sed -i 's/ -i 2//' package.json")  # cluster mode sets variables only after Node has started
            sh("npx pm2 ping && hexrd run --import .env --proxy -- true && rm .env")
            result, _ = app.run(sh, "hexrd run --")
        finally:
            sh("hexrd dev stop")
    assert result == app.expected


def real_keys(text: str) -> set[str]:
    return {name for name, key in KEYS.items() if key in text}
