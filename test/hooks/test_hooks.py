from pathlib import Path

import pytest
from services import REAL
from shell import Shell, free_ports

BOTH = "sh -ec 'python client.py stdlib; node client.mjs agent'"
ROLES = """
import os, client
from hexr import VaultClient, hexr_agent

def call():
    client.headers = lambda: {"Authorization": "Bearer " + VaultClient().provider("GITHUB_TOKEN")()}
    print(client.stdlib())

for role in "reader", "writer":
    hexr_agent(os.path.basename(os.getcwd()), "dev", role)(call)()
"""
ROUTE = """export default async function handler(request, response) {
  const headers = { Authorization: `Bearer ${process.env.GITHUB_TOKEN}` };
  response.send(await (await fetch('https://api.github.com/user', { headers })).text());
}"""


@pytest.mark.parametrize(
    "command",
    [f"python client.py {c}" for c in ("stdlib", "urllib3", "gevent", "httpx", "async_httpx", "truststore")]
    + [f"python client.py {c}" for c in ("aiohttp", "aiodns", "uvloop")]
    + [f"$HOOKS/oldest/bin/node client.mjs {c}" for c in ("fetch", "agent", "undici", "ws", "aborts")]
    + [f"node client.mjs {c}" for c in ("agent", "undici", "ws", "aborts")],
)
def test_the_key_arrives_only_with_the_hooks(sh: Shell, command: str) -> None:
    assert sh(f"hexrd run -- {command} 2>&1").splitlines()[1:] == ["ann"]  # the first line names the agent
    assert sh(f"HEXR_HOOKS=off hexrd run -- {command}") == "nobody\n"


@pytest.mark.parametrize(
    "python",
    [
        "uv run --no-project python",
        "ddtrace-run python",
        "$HOOKS/with-sdk/bin/python",
        "$HOOKS/with-sdk/bin/python -I",
        "env PYTHONPATH=. $HOOKS/with-sdk/bin/python",
        "$HOOKS/with-sdk/bin/opentelemetry-instrument $HOOKS/with-sdk/bin/python",
    ],
)
def test_launchers(sh: Shell, python: str) -> None:
    assert sh(f"hexrd run -- {python} client.py stdlib") == "ann\n"


def test_the_wheel_loads_nothing_outside_a_run(sh: Shell) -> None:
    modules = "$HOOKS/with-sdk/bin/python -I -c 'import sys; print(list(sys.modules))' 2>&1"
    assert "hexr" not in sh(modules)
    sh("mkdir -m 777 shared && touch shared/hexrd_hook.py")
    assert "hexrd" not in sh(f"HEXR_HOOKS=x HEXR_HOOKS_DIR=$PWD/shared {modules}")


def test_node_without_the_hook(sh: Shell) -> None:
    assert sh("hexrd run -- env NODE_OPTIONS= node client.mjs fetch") == "ann\n"
    assert sh("hexrd run -- hexrd run -- node --permission -p 1") == "1\n"
    assert sh("NODE_OPTIONS=--permission hexrd run -- node -p 1") == "1\n"
    sh("echo node --permission -p 1 >start.sh && echo HEXR_HOOKS=off >off.env && hexrd run --import off.env -- true")
    assert sh("hexrd run -- sh start.sh") == "1\n"


@pytest.mark.parametrize("options", ["", "--require=./first.cjs"])
def test_next_15(sh: Shell, options: str) -> None:
    (port,) = free_ports(1)
    sh("mkdir -p pages/api && touch first.cjs")
    (sh.directory / "pages/api/me.js").write_text(ROUTE)
    sh.start("next", f"NODE_OPTIONS={options} hexrd run -- $HOOKS/oldest/bin/node node_modules/.bin/next dev -p {port}")
    try:
        sh.expect("next", "Ready")
        assert sh(f"curl -sS http://127.0.0.1:{port}/api/me") == "ann"
    finally:
        sh.running["next"].terminate()
        sh.running["next"].wait()


@pytest.mark.parametrize("run", ["run", "run -- hexrd run --proxy", "hide"])
def test_guards_against_private_addresses_work(sh: Shell, run: str) -> None:
    for guard in "lookup", "filter":
        assert "blocked" in sh(f"SERVICE=api.acme.test hexrd {run} -- node client.mjs {guard}")


def test_a_lookup_does_not_escape_others_deny(sh: Shell) -> None:
    assert "403" in sh("SERVICE=api.acme.test hexrd run -- hexrd run --proxy --others deny -- node client.mjs lookup")


@pytest.mark.parametrize("command", ["python client.py aiohttp", "python client.py async_httpx", "node client.mjs agent"])
def test_hide_sees_the_client(sh: Shell, command: str) -> None:
    sh.env["SERVICE"] = "api.acme.test"
    sh(f"echo ACME_KEY={REAL}bob >acme.env && hexrd run --import acme.env -- true")
    assert sh(f"hexrd hide --yes ACME_KEY=api.acme.test -- {command}") == "bob\n"
    assert REAL not in sh("hexrd run -- env")
    assert sh(f"hexrd run -- {command}") == "bob\n"


def test_sandbox(sh: Shell) -> None:
    run = "PATH=$HOOKS/newest/bin:$PATH hexrd run --sandbox --read $HOOKS --"
    permanent = sh("hexrd run -- printenv HEXR_HOOKS_DIR").strip()
    assert sh(f"{run} {BOTH}") == "ann\nann\n"
    assert "Read-only" in sh(f"{run} sh -c 'touch $HEXR_HOOKS_DIR/sitecustomize.py'", code=1)
    sh(f"{run} test ! -e {permanent}")


def test_nested_runs(sh: Shell) -> None:
    sh(f"echo GITHUB_TOKEN={REAL}bob >bob.env && hexrd run --as dev/bob --proxy --import bob.env -- true")
    sh.env |= {"PYTHONPATH": "mine", "NODE_OPTIONS": "--no-warnings"}
    for flags, owner in ("", "ann"), ("--proxy --only GITHUB_TOKEN", "ann"), ("--proxy --as dev/bob", "bob"):
        assert sh(f"hexrd run -- hexrd run {flags} -- {BOTH}").split() == [owner, owner]
    left = sh("hexrd run -- hexrd run --proxy=false --only GITHUB_TOKEN -- env")
    assert {"PYTHONPATH=mine", "NODE_OPTIONS=--no-warnings"} <= set(left.split())
    assert "HEXR_HOOKS" not in left


def test_roles(sh: Shell) -> None:
    for role in "reader", "writer":
        sh(f"printf {REAL}{role} | hexrd put GITHUB_TOKEN --broker github --scope {role}")
    (sh.directory / "crew.py").write_text(ROLES)
    sh("hexrd project roles reader,writer")
    assert sh("hexrd run -- $HOOKS/with-sdk/bin/python crew.py").split() == ["reader", "writer"]


def test_production_without_a_home(sh: Shell) -> None:
    agent = sh("hexrd whoami").partition("spiffe://")[2].split()[0].partition("/")[2]
    sh.start("broker", "hexrd dev exec /hexr/broker/dev/own -- hexrd broker --listen $PWD/b.sock")
    sh.wait_for("hexrd broker --check --listen $PWD/b.sock")
    run = f"hexrd dev exec /{agent} -- env -u HEXR_DEV_DIR HOME=/proc/none HEXR_BROKER=$PWD/b.sock hexrd run --proxy --"
    assert sh(f"{run} {BOTH} 2>&1") == "ann\nann\n"
    assert Path(sh(f"{run} printenv HEXR_HOOKS_DIR").strip()).parents[1] == Path("/dev/shm")


def test_programs_start_after_the_run_has_exited(sh: Shell) -> None:
    saved = dict(line.split("=", 1) for line in sh("hexrd run -- env").splitlines())
    sh.wait_for(f"test ! -e {saved['SSL_CERT_FILE']}")
    sh.env |= saved
    for command in "python client.py async_httpx", "node client.mjs agent":
        assert sh(f"{command} 2>&1").endswith("gets placeholders instead of keys\nnobody\n")
