"""Production with SPIRE, as deploy/README.md describes it."""

import json
from datetime import UTC, datetime, timedelta

from cryptography.x509 import load_pem_x509_certificate
from shell import Shell

ROLES = {role: f"spiffe://test.example/agent/acme/crew/{role}" for role in ("researcher", "writer")}
SVID_LIFE = timedelta(seconds=40)


def leader(sh: Shell) -> str:
    return json.loads(sh("""$ON_OPERATOR hexrd members -o json | grep '"leader"'"""))["id"]


def work(sh: Shell) -> None:
    sh.expect("crew", "both roles worked", send="work")


def outlive_svids(sh: Shell) -> None:
    """Keeps the crew working until every SVID that has been issued so far has expired."""
    sh("spire-agent api fetch x509 -socketPath crew.sock -write .")
    end = datetime.now(UTC) + SVID_LIFE
    assert load_pem_x509_certificate((sh.directory / "svid.0.pem").read_bytes()).not_valid_after_utc <= end
    while datetime.now(UTC) <= end:
        work(sh)
    work(sh)


def test_two_roles_outlive_their_svids_and_the_leader(sh: Shell) -> None:
    for role, identity in ROLES.items():
        put = f"$ON_PROVISIONER hexrd put --scope {identity}"
        sh(f"printf password-of-{role} | {put} db/{role}")
        sh(f"printf sk-real-1234567890-{role} | {put} OPENAI_API_KEY --broker openai")
    sh.start("crew", '$ON_CREW hexrd run -- "$PYTHON" "$HERE/crew.py"')
    work(sh)
    outlive_svids(sh)

    killed = leader(sh)
    sh.kill(killed)
    outlive_svids(sh)
    assert leader(sh) != killed

    sh.start(killed, f"$ON_{killed.upper()} hexrd start --config {killed}.yaml")
    sh.wait_for("$ON_OPERATOR hexrd status")
    work(sh)

    rounds = sh.log("crew").count("both roles worked")
    query = "$ON_OPERATOR hexrd audit query --outcome granted -o json"
    for role, identity in ROLES.items():
        reads = [json.loads(row) for row in sh(f"{query} --operation get --path db/{role}").splitlines()]
        assert {row["caller"] for row in reads} == {identity}
        assert len(reads) >= rounds
        uses = [json.loads(row) for row in sh(f"{query} --operation use --caller {identity}").splitlines()]
        assert {row["scope"] for row in uses} == {identity}
        assert len(uses) >= rounds
    sh("$ON_OPERATOR hexrd audit verify")
