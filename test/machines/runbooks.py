"""Follows the manual's procedures for a running cluster, in order. They need fresh machines, and so their own pytest session."""

import re
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from conftest import boot, destroy
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from reader import Reader, steps, text_under
from shell import Shell

DENIED = 4
KMS = "awskms:arn:aws:kms:eu-central-1:111122223333:key/KEY-ID"
BACKUP_ROLE = "AWS_ACCESS_KEY_ID=backup AWS_SECRET_ACCESS_KEY=unchecked"
NODES = "--addr node1:7443,node2:7443"
RUN = (
    f"ssh crew@apps hexrd run {NODES} --broker /run/hexrd-broker/broker.sock --env-names .env.example --identity researcher"
)
CREW = f"{RUN} --identity writer -- python crew.py"


@pytest.fixture(scope="module")
def admin(sh: Shell) -> Reader:
    """Starts three nodes, a broker and an agent's two roles. Only node3 has a key file."""
    sh("mkdir ca offline")
    admin = Reader(sh, sh.directory / "ca")
    admin(f"hexrd cert init prod.example --nodes node1,node2,node3 --operator admin --unseal {KMS}")
    admin("sed -i 's|^unseal:.*|unseal: file:/etc/hexrd/wrapper.key|' node3/hexrd.yaml")
    admin("for n in node1 node2 node3; do hexrd install $n --ssh root@$n; done")
    admin("hexrd init --from .; hexrd context add prod --from .")
    sh.env["HEXR_CONTEXT"] = "prod"
    admin("hexrd cert issue /hexr/broker/acme/apps --name broker")
    admin("hexrd install broker --ssh root@apps -- broker --private 10.0.0.1/32")
    admin("for r in researcher writer; do hexrd cert issue acme/crew/$r --name $r; hexrd install $r --ssh crew@apps; done")
    admin("mv ca.key ~/offline")
    admin.follow("incidents.md", "Before you change a secret")
    admin("echo $REAL_KEY | hexrd put OPENAI_API_KEY --agent acme/crew --broker openai")
    admin("echo 80 | hexrd put PORT --agent acme/crew")
    admin(r"printf 'two\nlines\n' > session; hexrd put SESSION_SECRET --agent acme/crew --file session")
    admin('printf "%s=\n" OPENAI_API_KEY PORT SESSION_SECRET > .env.example')
    admin('scp .env.example "$HERE"/{crew,loop}.py crew@apps:')
    return admin


@pytest.fixture(autouse=True)
def outcome(sh: Shell, admin: Reader) -> Iterator[None]:
    """After every procedure, three nodes vote, none has a key file, and the agent's key reaches its service."""
    yield
    sh.wait_for("hexrd status | grep '1 more of 3'")
    assert not list(sh.directory.glob("machines/*/etc/hexrd/wrapper.key"))
    assert admin(CREW).count("brokered") == 2


def holder_of(directory: str) -> str:
    return f"HEXR_CONTEXT= hexrd {NODES} --bundle ca.pem --cert {directory}/cert.pem --key {directory}/key.pem"


def replace_machines(sh: Shell, *names: str) -> None:
    for name in names:
        destroy(sh, name)
        boot(sh, name)


def rights_in(page: str, heading: str) -> set[str]:
    return set(re.findall(r"`(s3:\w+)`", text_under(page, heading)))


def grant(sh: Shell, role: str, rights: set[str]) -> None:
    """Replaces a role's rights in the bucket of the backups."""
    sh(f"mkdir -p rights/acme-backups && echo {' '.join(rights)} > rights/acme-backups/{role}")


def install_backups(admin: Reader, heading: str, directory: str) -> None:
    credentials = f"printf '%s\\n' {BACKUP_ROLE} > {directory}/env"
    admin.follow("disaster-recovery.md", heading, after={"cert issue": lambda: admin(credentials)})


def enter_new_ca(admin: Reader) -> None:
    old = admin("cat ca.pem")
    admin.directory /= "new-ca"
    admin("mv ca.key ~/offline")
    admin("hexrd context add prod --identity oncall --identity rescue; hexrd audit query --limit 1")
    assert old not in admin("cat ca.pem")
    admin("for bundle in ~/machines/*/{etc/hexrd*,home/crew/*}/ca.pem; do cmp ca.pem $bundle; done")


def expire(files: list[Path], ca_key: Path) -> None:
    """Signs certificates again, as if they were issued a year ago and have just expired."""
    key = serialization.load_pem_private_key(ca_key.read_bytes(), None)
    assert isinstance(key, ec.EllipticCurvePrivateKey)
    end = datetime.now(UTC) - timedelta(minutes=1)
    for file in files:
        old = x509.load_pem_x509_certificate(file.read_bytes())
        new = x509.CertificateBuilder().issuer_name(old.issuer).subject_name(old.subject).public_key(old.public_key())
        new = new.serial_number(old.serial_number).not_valid_before(end - timedelta(days=365)).not_valid_after(end)
        for extension in old.extensions:
            new = new.add_extension(extension.value, extension.critical)
        file.write_bytes(new.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM))


def test_a_key_file_gives_way_to_the_kms(sh: Shell, admin: Reader) -> None:
    sh.wait_for("hexrd status | grep '^key file  on node3:'")
    admin.follow("operations.md", "Change a node's unsealer")
    assert "key file" not in admin("hexrd status")
    admin("ssh root@node3 systemctl restart hexrd")


def test_an_old_unit_is_updated(admin: Reader) -> None:
    unit = "~/machines/node3/etc/systemd/system/hexrd.service"
    current = admin(f"cat {unit}")
    admin(f"sed -i '/^PrivateTmp/a ProtectClock=yes' {unit}; ssh root@node3 systemctl daemon-reload")
    admin("hexrd install node3 --ssh root@node3; ssh root@node3 systemctl show hexrd | grep ProtectClock=yes")
    admin.follow("upgrading.md", "Update a node's unit")
    assert admin(f"cat {unit}") == current


def test_backups(sh: Shell, admin: Reader) -> None:
    shares = re.findall("hexrd-recovery-share-v1.*", admin.follow("disaster-recovery.md", "Create a recovery key"))
    for n, share in enumerate(shares, start=1):
        (admin.directory / f"share{n}").write_text(share + "\n")
    grant(sh, "backup", rights_in("disaster-recovery.md", "Buckets"))
    install_backups(admin, "Schedule backups", "backup")
    admin.follow("disaster-recovery.md", "Backups")


def test_a_daily_backup_outlasts_the_hourly_ones(sh: Shell, admin: Reader) -> None:
    install_backups(admin, "Keep daily backups too", "daily")
    (hourly,) = sh.directory.glob("buckets/acme-backups/*.backup")
    (daily,) = sh.directory.glob("buckets/acme-backups/daily/*.backup")
    sh.start("hours", f"{BACKUP_ROLE} hexrd backup run --every 1s --keep 1 --to 's3://acme-backups/?region=eu-central-1'")
    sh.wait_for(f"test ! -e {hourly}")
    sh.kill("hours")
    admin(f"hexrd backup verify {daily} --shares share1,share2,share3")


def test_archives(admin: Reader) -> None:
    """TestArchivingFreesFullDisks does this on disks that are full."""
    admin.follow("operations.md", "Free a full disk")
    admin("mkdir ~/bucket; hexrd audit archive --from ~/audit-archive --to ~/bucket")
    assert "OPENAI_API_KEY" in admin('hexrd audit query --archive ~/bucket --log-key "$(hexrd audit key)"')
    admin.follow("audit.md", "Archive, retention, proofs")
    admin.follow("audit.md", "Ship rows to a log collector")


def test_monitoring(admin: Reader) -> None:
    admin.follow("monitor.md", "Check the status")
    admin.follow("monitor.md", "On machines")


def test_a_leaked_key(admin: Reader) -> None:
    admin("echo $REAL_KEY > new-key")
    admin.follow("incidents.md", "A leaked key")
    assert "hexr~" in admin(f"{RUN} -- printenv OPENAI_API_KEY")


@pytest.mark.parametrize("heading", ["A compromised agent", "A lost certificate"])
def test_a_copy_of_an_agents_key_stops_working(admin: Reader, heading: str) -> None:
    admin(f"cp -r ~/machines/apps/home/crew/writer ~; {holder_of('~/writer')} list")
    admin.follow("incidents.md", heading)
    assert "revoked" in admin(f"{holder_of('~/writer')} list", code=DENIED)


def test_a_looping_agent(admin: Reader) -> None:
    admin.follow("incidents.md", "A looping agent")
    day = datetime.now(UTC).day
    answers, status, refusal = admin(f"{RUN} -- python loop.py").split(maxsplit=2)
    assert answers == "500" or datetime.now(UTC).day != day  # the count starts again at midnight
    assert status == "403"
    assert "LIMIT_REACHED" in refusal
    admin("hexrd limit OPENAI_API_KEY --agent acme/crew --lift")


def test_a_lost_operator(admin: Reader) -> None:
    admin(f"mv admin ~; {holder_of('~/admin')} token list")
    admin.follow("incidents.md", "A lost operator's directory")
    assert "revoked" in admin(f"{holder_of('~/admin')} token list", code=DENIED)


def test_a_destroyed_secret_returns(admin: Reader) -> None:
    admin("hexrd destroy SESSION_SECRET --all --agent acme/crew")
    admin.follow("disaster-recovery.md", "Get one secret back")
    assert admin(f"{RUN} -- printenv SESSION_SECRET") == admin("cat session; echo")


@pytest.mark.parametrize("heading", ["Restart the nodes", "Rotating keys", "Renew certificates"])
def test_routine_work(admin: Reader, heading: str) -> None:
    admin.follow("operations.md", heading)


def test_a_lost_disk(admin: Reader) -> None:
    admin.follow("disaster-recovery.md", "A node lost its disk")


def test_a_damaged_node(sh: Shell, admin: Reader) -> None:
    """The release's own timer finds it, a minute after a start. test/system has the bad blocks in tables."""
    admin("ssh root@node1 systemctl restart hexrd")
    sh.wait_for("hexrd status | grep '^node1 .* follower'")
    admin("echo junk >> ~/machines/node1/var/lib/hexrd/keyring")
    admin.follow("disaster-recovery.md", "A node is damaged")
    assert "damaged" not in admin("hexrd status")


def test_an_erased_node_rejoins(admin: Reader) -> None:
    old_key = admin("sha256sum ~/machines/node1/var/lib/hexrd/node-key")
    admin.follow("incidents.md", "Erase destroyed values")
    admin("hexrd settings get --addr node1:7443")
    assert admin("sha256sum ~/machines/node1/var/lib/hexrd/node-key") != old_key


def open_the_cluster(admin: Reader) -> None:
    assert "`hexrd open`" in admin("hexrd status")
    shown = dict(steps("disaster-recovery.md", "After a recovery or restore"))["hexrd open"]
    assert admin("hexrd open").splitlines() == shown


def test_a_lost_quorum(sh: Shell, admin: Reader) -> None:
    admin("for n in node2 node3; do ssh root@$n 'systemctl stop hexrd && rm -r /var/lib/hexrd'; done")
    sh.wait_for("hexrd status 2>&1 | grep 'hexrd recover'")
    declined = "echo no | ssh root@node1 sudo -u hexrd /usr/local/bin/hexrd recover --config /etc/hexrd/hexrd.yaml 2>&1"
    sh.wait_for(f"{declined} | grep 'Type yes'")  # node1 may lead until its lease ends
    admin.follow("disaster-recovery.md", "Most nodes lost their disks")
    sh.wait_for("hexrd status")
    for node in ("node2", "node3"):
        admin(f"hexrd token create {node} --replace | ssh root@{node} 'cat > /etc/hexrd/join-token; systemctl start hexrd'")
    open_the_cluster(admin)


def test_a_restore_onto_new_machines(sh: Shell, admin: Reader) -> None:
    """The nodes' role has the KMS key, the backups' role has the bucket, and any further right must come from the page."""
    runbook = "disaster-recovery.md", "Restore a backup"
    assert rights_in("../deploy/README.md", "Restore a backup") == rights_in(*runbook)
    (restore,) = (command for command, _ in steps(*runbook) if "hexrd restore" in command)
    newest = admin(f"{BACKUP_ROLE} hexrd backup create --to 's3://acme-backups/?region=eu-central-1'").split(":")[0]
    audit_key = admin("hexrd audit key")
    replace_machines(sh, "node1", "node2", "node3")

    def open_the_bucket() -> None:
        sh.env["NAME"] = newest
        assert "StatusCode: 403" in admin(restore, code=1)
        verify = f"hexrd backup verify 's3://acme-backups/{newest}?region=eu-central-1' --unseal {KMS}"
        assert "AccessDeniedException" in admin(f"{BACKUP_ROLE} {verify}", code=1)
        grant(sh, "node", rights_in(*runbook))
        assert admin(restore.replace("$NAME", ""), code=1).split()[-1] == newest

    prose = {"install node1": open_the_bucket, "hexrd restore": lambda: grant(sh, "node", set())}
    assert audit_key in admin.follow(*runbook, after=prose)
    open_the_cluster(admin)
    admin("hexrd install --ssh root@node1 --ca-key ~/offline/ca.key")
    sh.wait_for("ssh root@node1 journalctl -u hexrd@backup | grep 'a backup is stored'")


def test_shares_move_a_node_to_another_kms_key(admin: Reader) -> None:
    admin.follow("disaster-recovery.md", "A node cannot unseal")
    assert KMS not in admin("ssh root@node2 hexrd unseal list")


def test_the_ca_is_replaced(admin: Reader) -> None:
    admin.follow("operations.md", "Replace the CA")
    enter_new_ca(admin)


def test_an_expired_ca_is_replaced(sh: Shell, admin: Reader) -> None:
    files = admin("ls $PWD/ca.pem {$PWD/*,$HOME/machines/*/{etc/hexrd*,home/crew/*}}/{ca,cert}.pem").split()
    expire([Path(file) for file in files], sh.directory / "offline/ca.key")
    admin("for n in node1 node2 node3; do ssh root@$n systemctl restart hexrd; done")
    assert "CA has expired" in admin("hexrd cert renew --ca-key ~/offline/ca.key", code=2)
    admin.follow("operations.md", "If the CA has expired")
    enter_new_ca(admin)


def test_a_stolen_node(sh: Shell, admin: Reader) -> None:
    admin("cp ~/machines/node3/etc/hexrd/cert.pem ~/stolen.pem; openssl verify -CAfile ca.pem ~/stolen.pem")
    replace_machines(sh, "node3")
    choose = {"cert issue /hexr/node/node4": lambda: admin("grep ^unseal node1/hexrd.yaml >> node4/hexrd.yaml")}
    admin.follow("incidents.md", "A stolen node", after=choose)  # node2 has another KMS key by now
    enter_new_ca(admin)
    admin("openssl verify -CAfile ca.pem ~/stolen.pem", code=2)


def test_a_node_moves(admin: Reader) -> None:
    admin("ssh-keygen -R node3")
    admin.follow("operations.md", "Move a node")
    assert re.search("node2 +node3:7443", admin("hexrd members"))
