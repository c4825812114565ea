"""Follows docs/team.md with oidc-provider. It needs a network of its own, because it uses the page's ports.

test/machines covers SSH and systemd. Here, the page's commands for other machines run on this one.
"""

import json
import os
import re
import time
from collections.abc import Iterator
from pathlib import Path
from shlex import quote

import pytest
from company import KEYS, postgres
from nodes import start_nodes, temporary_shell
from shell import Shell, until

HERE = Path(__file__).parent
ROOT = HERE.parents[1]
PAGE = (ROOT / "docs/team.md").read_text().replace("acme.com", "acme.test").replace("/media/offline/", "")
ROUTES = "api.openai.com:443=$SERVICES,live.acme.test:443=$LIVE,db.acme.test:5432=$DB"
UPSTREAM = f"--connect-to {ROUTES} --upstream-ca tls.pem --private 127.0.0.1/32"
DENIED = 4


def fenced(heading: str, language: str) -> str:
    (section,) = re.findall(rf"(?ms)^## {heading}\n(.*?)(?=^## |\Z)", PAGE)
    return "".join(re.findall(rf"(?ms)^```{language}\n(.*?)^```", section))


def on_laptop(person: str, script: str) -> str:
    """Returns the command line that runs a script in a person's checkout, with an environment and a home of its own."""
    return (
        f"env -i -C homes/{person}/shop PATH=$(dirname $PYTHON):$PATH HOME=$HOME/homes/{person} USER={person} TMPDIR=$TMPDIR HERE=$HERE"
        f" BROWSER=$HERE/browser.sh SSL_CERT_FILE=$SSL_CERT_FILE PYTHONPATH={ROOT}/sdk/python/src PYTHONDONTWRITEBYTECODE=1"
        f" sh -ec {quote(script)}"
    )


def on_node(command: str) -> str:
    return re.sub(r"^ssh root@node1 (.*)--client-id hexrd", r"\1--config n1/hexrd.yaml --client-id people", command)


def follow(sh: Shell, heading: str, person: str = "") -> None:
    """Each line of output that the page shows must appear, where `...` stands for anything."""
    for command, shown in re.findall(r"(?m)^\$ (.+)\n((?:[^$].*\n)*)", fenced(heading, "console")):
        if service := re.fullmatch(r"hexrd install (\S+) .* -- (.+)", command):
            name, arguments = service.groups()
            sh.start(name, f"hexrd {service_flags(name)} {arguments} {UPSTREAM}")
            sh.wait_for(f"hexrd {arguments} --check")
            continue
        output = sh(f"{on_laptop(person, command) if person else on_node(command)} 2>&1")
        for expected in shown.splitlines():
            assert re.search(".*".join(map(re.escape, expected.split("..."))), output), f"{command}\n{output}"


def service_flags(name: str) -> str:
    return f"--addr $N1 --bundle ca.pem --cert {name}/cert.pem --key {name}/key.pem"


def start_outside_world(sh: Shell) -> None:
    (sh.directory / "hosts").write_text("127.0.0.1 localhost node1 id.acme.test broker.acme.test\n")
    (sh.directory / "keys.json").write_text(json.dumps(KEYS))
    sh("mount --bind hosts /etc/hosts")
    sh(
        "openssl req -x509 -newkey rsa:2048 -nodes -keyout tls.key -out tls.pem -subj /CN=test"
        " -addext subjectAltName=DNS:api.openai.com,DNS:id.acme.test,DNS:live.acme.test,DNS:db.acme.test"
    )
    sh.env["SSL_CERT_FILE"] = str(sh.directory / "tls.pem")
    sh.start("services", 'node "$HERE/services.cjs" ${SERVICES#*:}')
    sh.start(
        "provider",
        f'HEXRD_OAUTH={os.environ["HEXRD_OAUTH"]} CLIENT_SECRET=unused node "$HERE/../oauth/testdata/provider.mjs"',
    )
    sh.expect("provider", "port ")
    sh.start("sso", 'node "$HERE/sso.cjs" ' + re.findall(r"port (\d+)", sh.log("provider"))[0])
    for name in ("services", "sso"):
        sh.expect(name, "listening")


@pytest.fixture(scope="module")
def team() -> Iterator[Shell]:
    """Has followed the page from an empty cluster to Bob's first call."""
    with temporary_shell(HERE, "SERVICES", "LIVE", "DB") as sh:
        start_outside_world(sh)
        sh.env["N1"] = "127.0.0.1:7443"
        start_nodes(sh, keysync="/hexr/keysync/keysync", audit="/hexr/auditor/ben")
        del sh.env["HEXR_ADDR"], sh.env["HEXR_CA_FILE"]
        sh("hexrd context add prod --addr $N1 --identity ann --bundle ca.pem")
        follow(sh, "Set up the cluster")
        sh(f"hexrd {service_flags('keysync')} oidc sync --once")
        for person in ("ann", "bob"):
            sh(f"mkdir -p homes/{person}/shop && cp ca.pem homes/{person}/shop")
        (sh.directory / "homes/ann/shop/key").write_text(KEYS["OPENAI_API_KEY"])
        follow(sh, "Store the keys", "ann")
        (sh.directory / "homes/bob/shop/.env.example").write_text(fenced("Sign in and run", "sh"))
        (sh.directory / "homes/bob/shop/agent.py").write_text(fenced("Sign in and run", "python"))
        follow(sh, "Sign in and run", "bob")
        yield sh


def test_audit_names_the_person(team: Shell) -> None:
    rows = map(json.loads, team(f"hexrd {service_flags('audit')} audit query --caller bob@acme.test -o json").splitlines())
    assert {(row["operation"], row["path"]) for row in rows if row["operation"] in ("get", "use")} == {
        ("get", "API_URL"),
        ("use", "OPENAI_API_KEY"),
    }


def test_sdk_keeps_the_roles_apart(team: Shell) -> None:
    team("hexrd --context prod user add bob@acme.test --agent team/shop/researcher --agent team/shop/writer")
    for role in ("researcher", "writer"):
        team(
            on_laptop(
                "ann", f"echo of-{role} | hexrd --context prod put note --scope spiffe://test.example/agent/team/shop/{role}"
            )
        )
    run = "hexrd --context prod run --as team/shop/researcher,team/shop/writer -- python $HERE/roles.py"
    assert team(on_laptop("bob", run)) == "of-researcher []\nof-writer []\nhttps://staging.acme.test\n"


def test_removal_ends_a_websocket_and_a_database_session(team: Shell) -> None:
    """Bob has the same role as Eve, and keeps his connection."""
    team("mkdir -p homes/eve/shop && cp ca.pem homes/eve/shop")
    team("hexrd --context prod user add eve@acme.test --agent team/shop")
    team(on_laptop("eve", "hexrd login prod --addr node1:7443 --bundle ca.pem --broker tls://broker.acme.test:7444"))
    for name, key, binding in (
        ("LIVE_KEY", "OPENAI_API_KEY", "custom --to https://live.acme.test --header 'Authorization: Bearer {}'"),
        ("DATABASE_URL", "DATABASE_URL", "postgres --to postgresql://shop@db.acme.test/postgres"),
    ):
        put = f"hexrd --context prod put {name} --agent team/shop --broker {binding}"
        team(on_laptop("ann", f"printf %s {KEYS[key]} | {put}"))
    team.start("live", '"$PYTHON" "$HERE/live.py" ${LIVE#*:}')
    team.expect("live", "listening")
    run = "exec hexrd --context prod run --as team/shop --env URL=DATABASE_URL --env LIVE_KEY=LIVE_KEY --"
    with postgres(team) as administer:
        team(f"{administer} \"create role shop login password '{KEYS['DATABASE_URL']}'\"")
        sleeping = f"{administer} \"select count(*) from pg_stat_activity where wait_event = 'PgSleep'\""
        for person in ("bob", "eve"):
            team.start(f"{person}-socket", on_laptop(person, f"{run} python $HERE/live.py client"))
            team.start(f"{person}-query", on_laptop(person, f"""{run} sh -c 'exec psql "$URL" -c "select pg_sleep(600)"'"""))
            team.expect(f"{person}-socket", "welcome")
        until("both queries", lambda: team(sleeping) == "2\n")

        team("hexrd --context prod user remove eve@acme.test")
        removed = time.monotonic()
        team.expect("eve-socket", "the connection was closed")
        team.expect("live", "the client has left")
        team.expect("eve-query", "UNKNOWN_IDENTITY")
        until("the end of Eve's query on the server", lambda: team(sleeping) == "1\n")
        print(f"Eve's connections had closed {time.monotonic() - removed:.1f} s after her removal")
        assert team.log("live").count("the client has left") == 1
        assert team.running["bob-socket"].poll() is None
        for name in ("bob-socket", "bob-query"):
            with team.running.pop(name) as program:
                program.terminate()


def test_link_refuses_restore_at_a_terminal(team: Shell) -> None:
    follow(team, "Link the directory", "bob")
    restore = "import pty; pty.spawn(['hexrd', 'project', 'restore'])"
    assert "linked to the context prod" in team(on_laptop("bob", f"python -c {quote(restore)}"))


def test_linked_run_logs_in_again_until_the_person_is_removed(team: Shell) -> None:
    """The provider's ID tokens are so short-lived that each login needs the refresh token."""
    follow(team, "Link the directory", "bob")
    calls = 'echo ready; while read -r _; do python agent.py && hexrd get API_URL && echo " works" || echo failed; done'
    team.start("bob", on_laptop("bob", f"exec hexrd run --env-names .env.example -- sh -c {quote(calls)}"))
    team.expect("bob", "ready")
    assert call(team) == "works"
    (register,) = re.findall("ssh root@node1 .*", fenced("Set up the cluster", "console"))
    team(on_node(register) + " --replace --trust-unverified-email")  # which ends the SVIDs of all people
    team(f"hexrd {service_flags('keysync')} oidc sync --once")
    until("a new login", lambda: call(team) == "works")

    follow(team, "Remove a colleague")
    until("the refusal", lambda: call(team) == "failed")
    assert "hexrd user add 'bob@acme.test' --agent team/shop" in team(on_laptop("bob", "hexrd run -- true"), code=DENIED)
    assert KEYS["OPENAI_API_KEY"] not in team.log("bob")
    assert not team(f"grep -rl {KEYS['OPENAI_API_KEY']} homes/bob", code=1)


def call(sh: Shell) -> str:
    """Makes Bob's running program call OpenAI and the cluster."""

    def results() -> list[str]:
        return re.findall(r"(?m)\b(works|failed)$", sh.log("bob"))

    before = len(results())
    print(file=sh.running["bob"].stdin, flush=True)
    until("the call", lambda: len(results()) > before)
    return results()[-1]
