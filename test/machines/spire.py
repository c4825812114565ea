"""Follows the guides to machines with SPIRE, in order. They need fresh machines, and so their own pytest session."""

import json
import os
import re
import shlex
from textwrap import dedent

import pytest
from conftest import KEYS, MACHINES, assignments, boot, destroy
from guide import DOCS, fenced, section
from shell import Shell
from test_guide import RUN, assert_the_keys_are_hidden_and_work

NODES = ("node1", "node2", "node3")
DESK = "node4"  # Ann's machine
SOCKET = "/run/spire/agent.sock"


def blocks(heading: str) -> list[str]:
    return [dedent(block) for block in re.findall(r"(?m)(?:^    .+\n)+", section(heading))]


ENTRIES, INSTALL_NODE, INITIALIZE, RECOVERY_KEY, INSTALL_BACKUP = blocks("SPIRE on machines")
NODE_ENTRY, OPERATOR_ENTRY = ENTRIES.splitlines()
AGENT_ENTRIES, INSTALL_BROKER, IMPORT = blocks("With SPIRE on machines")


def with_socket(text: str) -> str:
    return text.replace("--identity researcher --identity writer", f"--socket unix://{SOCKET}")


class Site:
    """A SPIRE server, and machines that each run a SPIRE agent."""

    def __init__(self, sh: Shell) -> None:
        self.sh = sh
        self.agents: dict[str, str] = {}
        self.server_socket = f"-socketPath {sh.directory}/spire.sock"

    def start_server(self) -> None:
        self.sh.start("spire", f"spire-server run -config server.conf {self.server_socket}")
        self.sh.wait_for(f"spire-server bundle show {self.server_socket} > bundle.pem")

    def enroll(self, machine: str) -> None:
        token = json.loads(self.sh(f"spire-server token generate -output json {self.server_socket}"))["value"]
        self.agents[machine] = f"spiffe://prod.example/spire/agent/join_token/{token}"
        home = f"machines/{machine}/root"
        self.sh(f"mkdir {home}/bin {home}/deploy && cp -rL {DOCS}/../deploy/systemd {home}/deploy")
        self.sh(f"cp agent.conf bundle.pem {home} && cp $(command -v hexrd) $(command -v spire-agent) {home}/bin")
        agent = f"bin/spire-agent run -config agent.conf -joinToken {token} -dataDir spire -socketPath {SOCKET}"
        self.sh(f"ssh root@{machine} 'mkdir /run/spire && systemd-run --same-dir {agent}'")

    def register(self, machine: str, entry: str) -> None:
        self.sh(f"{entry.split('#')[0].replace('AGENT', self.agents[machine])} {self.server_socket}")

    def as_root(self, machine: str, script: str) -> None:
        self.sh(f"ssh root@{machine} {shlex.quote(f'set -e; cd deploy; {script}')}")

    def install_node(self, node: str) -> None:
        self.register(node, NODE_ENTRY.replace("node1", node))
        self.as_root(node, INSTALL_NODE)
        self.sh.wait_for(f"curl -sk https://{node}:7443/health/live")


def as_ann(script: str) -> str:
    exports = INITIALIZE.splitlines()[0]
    return f"ssh ann@{DESK} {shlex.quote(f'set -eo pipefail; {exports}; {script}')}"


@pytest.fixture(scope="module")
def site(sh: Shell) -> Site:
    sh.env["PATH"] += f":{os.environ['SPIRE']}"
    for config in ("server.conf", "agent.conf"):
        sh(f'sed "s/test.example/prod.example/; s/127.0.0.1/10.0.0.1/" "$HERE/../spire/{config}" > {config}')
    site = Site(sh)
    site.start_server()
    for machine in MACHINES:
        site.enroll(machine)
    site.as_root(DESK, "install ../bin/hexrd /usr/local/bin")
    site.as_root(DESK, "for user in ann deploy; do useradd -m -s /bin/bash -p '*' $user; done")
    sh(f"scp -rp .ssh ann@{DESK}:")
    return site


def await_three_voters(sh: Shell) -> None:
    sh.wait_for(as_ann("hexrd status | grep '1 more of 3'"))
    for node in NODES:
        assert "file:" not in sh(f"ssh root@{node} hexrd unseal list")


def test_cluster_and_backups(sh: Shell, site: Site) -> None:
    site.register(DESK, OPERATOR_ENTRY)
    for node in NODES:
        site.install_node(node)
    sh(as_ann(INITIALIZE))
    await_three_voters(sh)
    sh(as_ann(RECOVERY_KEY))
    (entry,) = re.findall("spire-server .*", INSTALL_BACKUP)
    site.register("node1", entry)
    site.as_root("node1", INSTALL_BACKUP.replace(entry, ""))
    sh.wait_for(as_ann("hexrd status | grep '^backup .* old'"))


def test_the_agent_gets_placeholders_and_each_service_its_key(sh: Shell, site: Site) -> None:
    for machine, entry in zip(("apps", "apps", DESK), AGENT_ENTRIES.splitlines(), strict=True):
        site.register(machine, entry)
    site.as_root("apps", INSTALL_BROKER.replace("=broker", "=broker --private 10.0.0.1/32"))
    sh.wait_for("ssh crew@apps hexrd broker --check")
    sh(f"printf '%s\\n' {assignments(KEYS)} PORT=80 | ssh deploy@{DESK} 'cat > .env'")
    sh.wait_for(f"ssh deploy@{DESK} {IMPORT}")  # until SPIRE has issued the provisioner's SVID
    (sh.directory / ".env.example").write_text(fenced("Prepare the project", "dotenv"))
    sh('scp .env.example "$HERE/calls.py" crew@apps:')
    assert_the_keys_are_hidden_and_work(sh(f"{with_socket(RUN)} -- python calls.py"))


def test_a_machine_is_replaced(sh: Shell, site: Site) -> None:
    destroy(sh, "node2")
    boot(sh, "node2")
    sh(f"ssh-keygen -R node2 && {as_ann('ssh-keygen -R node2')}")
    site.enroll("node2")
    site.install_node("node2")
    (readmit,) = re.findall("`(hexrd token create .*?)`", section("Replace a machine with SPIRE"))
    sh(as_ann(readmit))
    await_three_voters(sh)


def test_the_cluster_returns_after_an_outage_that_outlasts_its_svids(sh: Shell, site: Site) -> None:
    pids = "; ".join(f"ssh root@{node} systemctl show -p MainPID hexrd" for node in NODES)
    before = sh(pids)
    sh.kill("spire")
    for node in NODES:
        sh.wait_for(f"! curl -fsk https://{node}:7443/health/ready")
    site.start_server()
    await_three_voters(sh)
    assert sh(pids) == before
    sh.wait_for(f"{with_socket(RUN)} -- python calls.py > calls")
    assert_the_keys_are_hidden_and_work(sh("cat calls"))
