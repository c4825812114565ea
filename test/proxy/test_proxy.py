import re
from shlex import quote

import pytest
from services import REAL
from shell import Shell

NAMES_ONLY = "ann:open-sesame@10.0.0.1:3129"
DOWN = "http://ann:open-sesame@10.0.0.1:1"
DOCS = "curl -sS https://docs.test"


def call(url: str, key: str) -> str:
    return "sh -c " + quote(f'curl -sS -H "Authorization: Bearer ${key}" {url}')


OPENAI = call("$OPENAI_BASE_URL/models", "OPENAI_API_KEY")
ANTHROPIC = call("$ANTHROPIC_BASE_URL/v1/models", "ANTHROPIC_API_KEY")
INTRANET = call("https://api.groq.com/models", "GROQ_API_KEY")


def start_broker(sh: Shell, variables: str = "", flags: str = "") -> None:
    """Later runs use a broker that is configured as in production."""
    socket = sh.env["HEXR_BROKER"] = f"{sh.directory}/{len(sh.running)}.sock"
    name = f"broker{len(sh.running)}"
    sh.start(name, f"{variables} hexrd dev exec /hexr/broker/dev/own -- hexrd broker --listen {socket} {flags}")
    sh.expect(name, "broker runs")
    sh.wait_for(f"hexrd broker --check --listen {socket}")


@pytest.mark.parametrize("run", ["run", "run --proxy=false", "run --reach docs.test", "hide"])
def test_curl_and_git(sh: Shell, run: str) -> None:
    assert sh(f"hexrd {run} -- {OPENAI}") == "real-proxied\n"
    assert sh(f"hexrd {run} -- {DOCS}") == "keyless-proxied\n"
    assert "real-proxied" in sh(f"hexrd {run} -- git ls-remote https://github.com/acme/shop")


def test_python(sh: Shell) -> None:
    script = """import os, urllib.request as u
for headers in {"Authorization": "Bearer " + os.environ["OPENAI_API_KEY"]}, {}:
    print(u.urlopen(u.Request("https://api.openai.com/v1/models", headers=headers)).read().decode())"""
    assert sh(f"hexrd run -- python -c {quote(script)}").split() == ["real-proxied", "keyless-proxied"]


def test_python_that_ignores_proxies(sh: Shell) -> None:
    script = """import asyncio, os
async def call(key):
    reader, writer = await asyncio.open_connection("api.openai.com", 443, ssl=True)
    head = ["GET /v1/models HTTP/1.1", "Host: api.openai.com", "Connection: close", "Authorization: Bearer " + key, "", ""]
    writer.write("\\r\\n".join(head).encode())
    print((await reader.read()).decode())
for key in os.environ["OPENAI_API_KEY"], "none":
    asyncio.run(call(key))"""
    assert re.findall(r"\w+-proxied", sh(f"hexrd run -- python -c {quote(script)}")) == ["real-proxied", "keyless-proxied"]

    # A client that connects before it starts TLS fails as it does without hexrd.
    first = """python -c 'import http.client as c; c.HTTPSConnection("api.openai.com").connect()'"""
    assert sh(f"hexrd run -- {first}", code=1).endswith(sh(first, code=1))


def test_node_that_ignores_proxies(sh: Shell) -> None:
    script = """const headers = { Authorization: "Bearer " + process.env.ANTHROPIC_API_KEY };
https.get("https://api.anthropic.com/v1/models", { headers, agent: new https.Agent() }, (r) => r.pipe(process.stdout))"""
    assert sh(f"HEXRD_UPSTREAM_PROXY_DNS=true hexrd run -- node -e {quote(script)}") == "real-proxied\n"


def test_hide_learns_a_key(sh: Shell) -> None:
    sh(f"echo DOCS_KEY={REAL}docs >docs.env && hexrd run --import docs.env -- true")
    sh(f"hexrd hide --yes DOCS_KEY=docs.test -- {call('https://docs.test/a', 'DOCS_KEY')}")
    assert REAL not in sh("hexrd run -- env")


def test_each_run_follows_its_shell(sh: Shell) -> None:
    sh.start("first", "hexrd run -- sh -c " + quote(f"echo ready; read line; {OPENAI}"))
    sh.expect("first", "ready")
    assert "export HTTPS_PROXY" in sh(f"HTTPS_PROXY= hexrd run -- {OPENAI}")
    sh.expect("first", "real-proxied", send="go")


@pytest.mark.parametrize(
    ("proxy", "says"), [(DOWN, "unreachable"), ("10.0.0.1:3128", "login"), ("ann:sesame@10.0.0.1:3128", "login")]
)
def test_failures_are_explained(sh: Shell, proxy: str, says: str) -> None:
    sh.env["https_proxy"] = proxy
    for text in sh(f"hexrd run -- {OPENAI}"), sh(f"hexrd run -- {DOCS}", code=56):
        assert says in text
        assert not re.search("sesame|tinyproxy", text)


def test_the_password_stays_private(sh: Shell) -> None:
    assert "sesame" not in sh("hexrd run -- env")
    assert "sesame" not in sh("hexrd run --sandbox -- sh -c 'env; grep -rsh ann: ${SSL_CERT_FILE%/*}; true'")
    sh("grep -r sesame ~/.local/state", code=1)
    start_broker(sh, flags=f"--upstream-proxy {DOWN}")
    assert "set HEXRD_UPSTREAM_PROXY instead" in sh.log("broker0")
    assert "sesame" not in sh.log("broker0") + sh("HEXRD_UPSTREAM_PROXY=ann:sesame/@proxy hexrd broker", code=2)


@pytest.mark.parametrize("command", [f"-- {call('https://docs.test', 'DOCS_KEY')}", f"--reach docs.test -- {DOCS}"])
def test_the_proxy_resolves_other_names_only_with_the_flag(sh: Shell, command: str) -> None:
    sh(f"printf '%s\\n' '# hexrd: --to https://docs.test' DOCS_KEY={REAL}docs >docs.env")
    sh("hexrd run --import docs.env -- rm docs.env")
    sh.env["HTTPS_PROXY"] = NAMES_ONLY
    assert sh(f"hexrd run -- {DOCS}") == "keyless-proxied\n"
    remedy = re.search(r"--upstream-proxy-dns, or (export \S+)", sh(f"hexrd run {command} 2>&1; true"))
    assert remedy
    assert sh(f"{remedy[1]}; hexrd run {command}").endswith("-proxied\n")


@pytest.mark.parametrize("command", [OPENAI, ANTHROPIC], ids=["address refused", "no DNS"])
def test_only_the_dev_broker_falls_back_to_a_presets_name(sh: Shell, command: str) -> None:
    assert sh(f"HTTPS_PROXY={NAMES_ONLY} hexrd run -- {command}") == "real-proxied\n"
    start_broker(sh, f"HEXRD_UPSTREAM_PROXY={NAMES_ONLY}")
    assert "--upstream-proxy-dns" in sh(f"hexrd run -- {command}")


def test_only_the_dev_broker_allows_a_vpns_addresses(sh: Shell) -> None:
    sh(f"echo DEEPSEEK_API_KEY={REAL}vpn >vpn.env && hexrd run --import vpn.env -- true")
    run = f"hexrd run -- {call('https://api.deepseek.com/v1/models', 'DEEPSEEK_API_KEY')}"
    assert sh(run) == "real-proxied\n"
    assert sh(f"HTTPS_PROXY= {run}") == "real-direct\n"
    start_broker(sh)
    assert "PRIVATE_ADDRESS" in sh(run)


def test_private_services_stay_refused(sh: Shell) -> None:
    assert "PRIVATE_ADDRESS" in sh(f"hexrd run -- {INTRANET}")
    assert "private address" in sh("hexrd run --reach wiki.corp.test -- curl -sS https://wiki.corp.test", code=56)


def test_no_proxy(sh: Shell) -> None:
    assert sh("hexrd run -- curl -sS https://wiki.corp.test") == "keyless-proxied\n"
    sh.env["NO_PROXY"] = ".corp.test,openai.com"
    assert sh("hexrd run -- curl -sS https://wiki.corp.test") == "keyless-direct\n"
    sh.env["http_proxy"] = sh.env["HTTPS_PROXY"]
    assert sh("hexrd run -- curl -sS http://wiki.corp.test http://docs.test") == "keyless-direct\nkeyless-proxied\n"
    assert "broker cannot connect" in sh(f"hexrd run -- {call('https://api.openai.com/v1/models', 'OPENAI_API_KEY')}")
    assert "403" in sh("hexrd run --others deny -- curl -sS https://wiki.corp.test", code=56)


@pytest.mark.parametrize(
    "inner", ["--proxy", "--only OPENAI_API_KEY", "--only OPENAI_API_KEY --proxy", "-- hexrd run --proxy"]
)
def test_nested_runs_use_the_shells_proxy(sh: Shell, inner: str) -> None:
    sh(f"printf '%s={DOWN}\\n' HTTPS_PROXY HEXRD_UPSTREAM_PROXY >more.env")
    nested = f"hexrd run --others deny -- hexrd run {inner} --"
    for flags in "", "--rewrite=false":
        said = sh(f"hexrd run --import more.env {flags} -- true 2>&1")
        assert ("use your shell's value" in said) == bool(flags), "only a stored variable overrides the shell's"
        assert sh(f"{nested} {OPENAI}") == "real-proxied\n"
        assert sh(f"{nested} {DOCS}") == "keyless-proxied\n"


def test_stored_variables_choose_no_proxy(sh: Shell) -> None:
    proxy = sh.env.pop("HTTPS_PROXY")
    (sh.directory / "saved").write_text(f'{{"HTTPS_PROXY": "{proxy}"}}')
    sh(f"printf '%s\\n' HTTPS_PROXY={proxy} HEXRD_UPSTREAM_PROXY={proxy} HEXR_SHELL_PROXY=$PWD/saved >more.env")
    assert "ignores the stored HTTPS_PROXY" in sh("hexrd run --import more.env -- true 2>&1")
    for outer in "", "hexrd run --", "hexrd run --proxy=false --":
        assert "broker cannot connect" in sh(f"{outer} hexrd run -- {OPENAI}")
    start_broker(sh, "hexrd run --broker unused.sock --")
    assert "broker cannot connect" in sh(f"hexrd run -- {OPENAI}")


def test_production_broker(sh: Shell) -> None:
    start_broker(sh)
    assert "--upstream-proxy" in sh(f"hexrd run -- {OPENAI}")
    start_broker(sh, f"HEXRD_UPSTREAM_PROXY={NAMES_ONLY}", "--upstream-proxy-dns")
    assert sh(f"hexrd run -- {OPENAI}") == "real-proxied\n"
    start_broker(sh, flags="--upstream-proxy 10.0.0.1:1 --upstream-no-proxy 10.0.0.0/8 --private 10.0.0.0/8")
    assert sh(f"hexrd run -- {INTRANET}") == "real-direct\n"


def test_a_private_ca(sh: Shell) -> None:
    ca = sh.env.pop("SSL_CERT_FILE")
    assert sh(f"HEXRD_UPSTREAM_CA={ca} hexrd run -- curl -sS https://api.openai.com") == "keyless-proxied\n"
    start_broker(sh, "HEXRD_UPSTREAM_PROXY=$HTTPS_PROXY")
    assert "--upstream-ca" in sh(f"hexrd run -- {OPENAI}")
    start_broker(sh, "HEXRD_UPSTREAM_PROXY=$HTTPS_PROXY", f"--upstream-ca {ca}")
    assert sh(f"hexrd run -- {OPENAI}") == "real-proxied\n"


def test_databases_are_reached_directly(sh: Shell) -> None:
    script = """import socket
server = socket.create_server(("10.0.0.2", 5432))
print("ready", flush=True)
print("from", server.accept()[1][0])"""
    sh.start("db", f"python -c {quote(script)}")
    sh.expect("db", "ready")
    sh.env |= {"HEXRD_CONNECT_TO": "db.acme.test:5432=10.0.0.2:5432", "HEXRD_PRIVATE": "10.0.0.2/32"}
    sh(f"echo DATABASE_URL=postgresql://app:{REAL}db@db.acme.test/shop >db.env")
    sh.attempt("hexrd run --import db.env --allow-host db.acme.test -- true")  # it tries to log in
    sh.expect("db", "from 10.0.0.2")
