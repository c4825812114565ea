"""A program starts a child with a placeholder and little else, as MCP clients do. test/agents has the real clients."""

import pytest
from services import REAL
from shell import Shell

RUN = "hexrd run --proxy=only --"
WARNING = "a placeholder for GITHUB_TOKEN without hexrd's proxy"
CURL = "curl -sS https://api.github.com/user"
JAIL = 'exec bwrap --dev-bind / / --tmpfs /dev/shm --tmpfs {home} "$@"'
ROLE = """
import os, subprocess, sys
from hexr import VaultClient, hexr_agent

@hexr_agent(os.path.basename(os.getcwd()), "dev", "writer")
def start():
    subprocess.run(sys.argv[1:], env={"PATH": os.environ["PATH"], "GITHUB_TOKEN": VaultClient().provider("GITHUB_TOKEN")()})

start()
"""


def names(environment: str) -> set[str]:
    return {line.partition("=")[0] for line in environment.splitlines()}


def hide_openai(sh: Shell) -> None:
    sh(f"printf {REAL}bob | hexrd put OPENAI_API_KEY --broker openai")


def test_the_key_arrives(sh: Shell, parent: str) -> None:
    httpx = "python -c 'import httpx, client; print(httpx.get(client.URL, headers=client.headers()).text)'"
    for child in httpx, "python client.py stdlib", "node client.mjs agent", "$HOOKS/oldest/bin/node client.mjs fetch":
        assert sh(f"{RUN} {parent} GITHUB_TOKEN {child} 2>&1").splitlines()[1:] == ["ann"]
    assert sh(f"{RUN} {parent} GITHUB_TOKEN,HTTPS_PROXY node client.mjs fetch") == "ann\n"


@pytest.mark.parametrize("loop", ["asyncio", "uvloop"])
def test_event_loops(sh: Shell, loop: str) -> None:
    assert sh(f"LOOP={loop} {RUN} python parent.py GITHUB_TOKEN python client.py stdlib") == "ann\n"


def test_a_native_child_needs_the_ca_file(sh: Shell) -> None:
    child = f"sh -c '{CURL} --oauth2-bearer $GITHUB_TOKEN'"
    sh.start("curl", f"{RUN} python parent.py GITHUB_TOKEN {child}'; cat'")
    sh.expect("curl", "$SSL_CERT_FILE")
    assert sh(f"{RUN} python parent.py GITHUB_TOKEN,SSL_CERT_FILE {child}") == "ann"


def test_a_child_can_use_only_its_own_keys(sh: Shell, parent: str) -> None:
    sh(f"printf {REAL}bob | hexrd put OTHER --broker custom --to https://api.github.com")
    guess, both = "env GITHUB_TOKEN=hexr~GITHUB_TOKEN python client.py stdlib", "GITHUB_TOKEN,OTHER"
    assert "only the keys that its parent passed" in sh(f"{RUN} {parent} OTHER {guess}")
    assert "only the keys that its parent passed" in sh(f"{RUN} {parent} {both} {parent} OTHER {guess}")
    assert sh(f"{RUN} {parent} {both} {parent} GITHUB_TOKEN {guess}") == "ann\n"


def test_a_child_sees_the_real_certificate_of_another_keys_host(sh: Shell) -> None:
    hide_openai(sh)
    assert sh(f"{RUN} python parent.py OPENAI_API_KEY {CURL} --cacert $HOME/tls.pem -u hexr~GITHUB_TOKEN:") == "nobody"


def test_a_preloaded_compiler_loads_the_main_script(sh: Shell, parent: str) -> None:
    """That is how ts-node works."""
    (sh.directory / "compiler.cjs").write_text("require.extensions['.src'] = require.extensions['.js']")
    (sh.directory / "main.src").write_text("import('./client.mjs')")
    assert sh(f"{RUN} {parent} GITHUB_TOKEN node -r ./compiler.cjs main.src agent") == "ann\n"


@pytest.mark.parametrize("flag", ["-r ./compiler.cjs", "--require=./compiler.cjs"])
def test_node_options_name_the_compiler(sh: Shell, parent: str, flag: str) -> None:
    (sh.directory / "compiler.cjs").write_text("require.extensions['.src'] = require.extensions['.js']")
    (sh.directory / "main.src").write_text("import('./client.mjs')")
    assert sh(f"{RUN} {parent} 'GITHUB_TOKEN,NODE_OPTIONS={flag}' node main.src agent") == "ann\n"


def test_a_placeholder_in_the_command_needs_its_lead(sh: Shell, parent: str) -> None:
    sh(
        f"printf {REAL}bob | hexrd put LED --broker custom --to https://api.github.com --header 'Authorization: Bearer {{}}' --lead"
    )
    child = f"{parent} HOME env ACME_KEY=%s python client.py stdlib"
    assert sh(f"{RUN} sh -c '{child % '$LED'}'") == "bob\n"
    for guess in "hexr~GITHUB_TOKEN", "0" * 32 + "hexr~LED":
        assert sh(f"{RUN} {child % guess} 2>&1").endswith("docs/mcp.md\nnobody\n")


def test_a_role_passes_its_own_key(sh: Shell) -> None:
    (sh.directory / "crew.py").write_text(ROLE)
    sh(f"printf {REAL}writer | hexrd put GITHUB_TOKEN --broker github --scope writer && hexrd project roles reader,writer")
    assert sh(f"{RUN} $HOOKS/with-sdk/bin/python crew.py node parent.mjs GITHUB_TOKEN python client.py stdlib") == "writer\n"


def test_a_child_keeps_its_settings(sh: Shell, parent: str) -> None:
    given = "GITHUB_TOKEN,NO_PROXY=mine,PYTHONPATH=mine,NODE_OPTIONS=--no-warnings"
    env = dict(line.split("=", 1) for line in sh(f"{RUN} {parent} {given} env").splitlines())
    assert (env["NO_PROXY"], env.get("no_proxy")) == ("mine", None)
    assert env["PYTHONPATH"].endswith(":mine")
    assert env["NODE_OPTIONS"].endswith(" --no-warnings")


def test_a_nested_run_removes_the_variables(sh: Shell, parent: str) -> None:
    left = names(sh(f"{RUN} {parent} GITHUB_TOKEN,HOME hexrd run --proxy=false --only GITHUB_TOKEN -- env"))
    assert not left & {"HTTPS_PROXY", "HEXR_HOOKS", "NODE_OPTIONS", "PYTHONPATH", "HEXR_HOOKS_GIT"}


@pytest.mark.parametrize(
    ("flags", "given", "warns"),
    [
        ("--proxy=only", "HOME", False),
        ("--proxy=only", "URL=postgres://shop:key.hexr~URL@127.0.0.1:5000/shop", False),
        ("--proxy=only", "GITHUB_TOKEN,HEXR_HOOKS=off", False),
        ("--proxy=only", "GITHUB_TOKEN,HTTPS_PROXY=http://proxy.test", True),
        ("--proxy=only --others deny", "GITHUB_TOKEN", True),
        ("--proxy=only -- hexrd run --proxy=only --others deny", "GITHUB_TOKEN", True),
        ("--proxy", "GITHUB_TOKEN", True),
        ("--proxy", "OPENAI_API_KEY,OPENAI_BASE_URL", False),
        ("--proxy", "OPENAI_API_KEY,OPENAI_BASE_URL,GITHUB_TOKEN", True),
    ],
)
def test_other_children_stay_as_they_are(sh: Shell, parent: str, flags: str, given: str, warns: bool) -> None:
    hide_openai(sh)
    done = sh.attempt(f"hexrd run {flags} -- {parent} {given} env")
    assert names(done.stdout) == {"PATH"} | names(given.replace(",", "\n"))
    assert ("`hexrd run --only`" in done.stderr) == warns


def test_a_container_gets_a_warning(sh: Shell, parent: str) -> None:
    done = sh.attempt(f"ln -s /usr/bin/env docker && {RUN} {parent} GITHUB_TOKEN ./docker")
    assert names(done.stdout) == {"PATH", "GITHUB_TOKEN"}
    assert "a container gets a placeholder for GITHUB_TOKEN" in done.stderr


def test_a_child_starts_in_a_jail(sh: Shell, parent: str) -> None:
    (sh.directory / "jail.sh").write_text(JAIL.format(home=sh.env["HOME"]))
    jailed = f"{RUN} {parent} GITHUB_TOKEN sh jail.sh"
    sh(f"{jailed} sh -c 'test ! -e $HEXR_HOOKS_DIR -a ! -e $NODE_EXTRA_CA_CERTS'")
    sh(f"{jailed} python -c 'import httpx; httpx.Client()'")
    for node in "node", "$HOOKS/oldest/bin/node":
        assert "cannot read hexrd's hook" in sh(f"{jailed} {node} -p 1 2>&1")
    assert sh(f"{RUN} {parent} GITHUB_TOKEN node --permission -p 1") == "1\n"


def test_a_child_in_the_sandbox(sh: Shell, parent: str) -> None:
    run = "PATH=$HOOKS/newest/bin:$PATH hexrd run --proxy=only --sandbox --read $HOOKS --"
    assert sh(f"{run} {parent} GITHUB_TOKEN node client.mjs fetch") == "ann\n"


def test_a_task_that_keeps_only_node_options_warns(sh: Shell) -> None:
    """That is what Turborepo does."""
    hide_openai(sh)
    task = """hexrd run -- sh -c 'env -i PATH=$PATH NODE_OPTIONS="$NODE_OPTIONS" %s node -p 1' 2>&1"""
    assert WARNING in sh(task % "KEY=$GITHUB_TOKEN")
    assert "placeholder" not in sh(task % "KEY=$OPENAI_API_KEY URL=$OPENAI_BASE_URL")
