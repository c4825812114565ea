"""Runs the commands of docs/machines.md, in order. Directories stand in for the buckets."""

import re
import shlex
from pathlib import Path

GUIDE = (Path(__file__).parents[2] / "docs/machines.md").read_text().replace("/media/offline", "offline")
BUCKETS = {"backups": "/var/lib/hexrd-backup/", "audit": "/var/lib/hexrd-archive/"}
ANN = "cd ann && export HOME=$PWD && unset HEXR_CONTEXT && "
DENIED = 4


def commands(heading):
    section = GUIDE.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"^    (.+)", re.sub(r"s3://acme-(\w+)/[^']*", lambda m: BUCKETS[m[1]], section), re.MULTILINE)


def follow(sh, heading, who=""):
    return sh(f"{who}bash -ec {shlex.quote(chr(10).join(commands(heading)))} 2>&1")


def assert_the_agent_worked(output):
    *_, first, denied, second, key = output.splitlines()
    assert (first, denied, second) == ("brokered", "denied", "brokered")
    assert re.fullmatch(r"80 \S*hexr~\S+", key)


def test_cluster_and_services(sh):
    sh('ln -s "$(command -v hexrd)" . && mkdir offline')
    follow(sh, "Start the cluster")
    sh.env["HEXR_CONTEXT"] = "prod"
    assert re.search("archive +none", sh("hexrd status"))
    follow(sh, "Services")
    sh.wait_for("hexrd status | grep -cE '^(backup|archive) .* old$' | grep 2")
    assert "Permission denied" in sh("ssh crew@apps cat /etc/hexrd-broker/key.pem", code=1)


def test_changing_a_service(sh):
    install = "ssh root@apps hexrd install /etc/hexrd-broker"
    assert "unknown flag" in sh(f"{install} -- broker --privat x", code=2)
    assert "journalctl -u hexrd@broker" in sh(f"{install} -- broker --private " + shlex.quote("'%i ${USER}'"), code=1)
    sh.wait_for("ssh root@apps journalctl -u hexrd@broker | grep -F '%i ${USER}'")
    assert "command.conf" in sh(f"{install} --dry-run -- broker")
    sh("ssh root@apps systemctl cat hexrd@broker | grep -e --private")
    sh("ssh root@apps 'echo HEXRD_PRIVATE=10.0.0.1/32 > /etc/hexrd-broker/env'")
    sh(f"{install} -- broker")


def test_a_service_keeps_its_credentials_private(sh):
    install = "ssh root@apps hexrd install /etc/hexrd-broker"
    sh("ssh root@apps ln -s /etc/shadow /etc/hexrd-broker/link")
    assert "owner can't read" in sh(f"{install} --name copy -- broker", code=2)
    sh(f"{install} -- broker --upstream-proxy http://ann:hunter2@apps:3128")
    process = "/proc/$(systemctl show --value -p MainPID hexrd@broker)"
    assert "HEXRD_UPSTREAM_PROXY=http://ann:hunter2@apps:3128" in sh(f"ssh root@apps 'cat {process}/environ'").split("\0")
    readable = "$(find /etc/systemd/system -type f -perm -o=r)"
    assert "hunter2" not in sh(f"ssh root@apps 'systemctl show hexrd@broker; cat {process}/cmdline {readable}'")
    with (sh.directory / "machines/apps/etc/hexrd-broker/env").open("a") as env:
        env.write("export TOKEN='hunter2\nexport B=$HOME'\n")
    sh(f"{install} -- broker")
    environment = sh(f"ssh root@apps 'cat {process}/environ'")
    assert "HEXRD_UPSTREAM_PROXY" not in environment
    assert "TOKEN=hunter2\nexport B=$HOME" in environment.split("\0")
    assert "hunter2" not in sh("ssh root@apps journalctl --all")


def test_a_colleague_stores_a_key_for_two_roles(sh):
    follow(sh, "Logins")
    sh('mkdir ann && cp ca.pem ann && echo "OPENAI_API_KEY=$REAL_KEY" > ann/.env && echo PORT=80 >> ann/.env')
    sh("sed 's/=.*/=/' ann/.env > .env.example && scp -r .env.example crew@apps:")
    follow(sh, "Store the keys", ANN)
    sh('cd "$HERE" && scp -r crew.py crew@apps:')
    assert_the_agent_worked(follow(sh, "Run an agent"))
    assert "acme.com" in sh(ANN + "hexrd --context prod audit query --operation put")


def test_the_agent_runs_as_a_service(sh):
    (unit,) = re.findall(r"```ini\n(.*?)```", GUIDE, re.DOTALL)
    python = sh("ssh crew@apps command -v python").strip()
    (sh.directory / "crew.service").write_text(unit.replace("-- python", f"-- {python}"))
    sh("ssh root@apps systemctl stop hexrd@broker")  # both start together, as at boot
    follow(sh, "Run an agent as a service")
    journal = "ssh root@apps journalctl -o cat _UID=1000"
    sh.wait_for(f"{journal} | grep '^80 '")
    assert_the_agent_worked(sh(journal))


def test_a_fourth_node_and_no_keys_left(sh):
    follow(sh, "Add a node")
    sh.wait_for("hexrd status | grep 'more of 4'")
    assert "WARNING" not in follow(sh, "Finish")
    assert sh("ls */key.pem; find machines/*/root -name key.pem") == "admin/key.pem\n"


def test_renewal(sh):
    node = "ssh root@node1 'systemctl show -p MainPID hexrd && sha256sum /etc/hexrd/wrapper.key'"
    before = sh(node)
    follow(sh, "Renew")
    sh.wait_for("ssh root@node1 journalctl -u hexrd | grep 'identity files reloaded'")
    sh("cmp backup/cert.pem machines/node1/etc/hexrd-backup/cert.pem")
    assert sh(node) == before


def test_another_key_needs_replace_and_can_be_undone(sh):
    files = "ssh root@node2 'sha256sum /etc/hexrd/*'"
    before = sh(files)
    sh("mkdir other && cd other && hexrd cert init prod.example --nodes node2 --operator x && scp -r node2 root@node2:")
    assert "another CA" in sh("ssh root@node2 hexrd install node2", code=2)
    assert sh(files) == before
    sh("ssh root@node2 hexrd install node2 --replace")
    assert sh(files) != before
    sh("ssh root@node2 'hexrd install /etc/hexrd.replaced/* --replace'")
    assert sh(files) == before
    sh.wait_for("hexrd status | grep '1 more of 4'")
    assert "is older" in sh("ssh root@node1 'hexrd install /etc/hexrd.replaced/hexrd-backup-*'", code=2)


def test_a_broker_is_renewed_without_a_restart(sh):
    broker = "ssh root@apps systemctl show -p MainPID hexrd@broker"
    before = sh(broker)
    revoke = re.search(r"hexrd block [^`\n]+", sh("hexrd cert renew --new-key broker --ca-key offline/ca.key 2>&1"))[0]
    sh(f"scp -r broker root@apps: && ssh root@apps 'hexrd install broker && rm -r broker' && {revoke}")
    assert_the_agent_worked(sh(commands("Run an agent")[-1]))
    assert sh(broker) == before


def test_a_busy_broker_restarts(sh):
    sh('cd "$HERE" && scp -r busy.py crew@apps:')
    sh.start("busy", commands("Run an agent")[-1].replace("--identity writer ", "").replace("crew.py", "busy.py"))
    sh.expect("busy", "busy\n")
    sh("ssh root@apps systemctl restart hexrd@broker")
    sh.expect("busy", "no errors", send="stop")


def test_the_colleague_is_removed(sh):
    follow(sh, "Remove a colleague")
    sh(ANN + "printf x | hexrd --context prod put other --agent acme/crew", code=DENIED)


def test_a_lost_certificate(sh):
    thief = "env -u HEXR_CONTEXT hexrd list --addr node2:7443 --bundle ca.pem --cert ann/writer/cert.pem --key ann/writer/key.pem"
    sh(f"cp -r machines/apps/home/crew/writer ann && {thief}")
    sh(re.search(r"hexrd block [^`\n]+", follow(sh, "Replace a lost certificate"))[0])
    assert "revoked" in sh(thief, code=DENIED)
    assert_the_agent_worked(sh(commands("Run an agent")[-1]))
