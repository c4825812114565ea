"""Five containers with systemd and sshd on one bridge. `make test-machines` provides the network and mount namespaces."""

import os
import sys
from contextlib import suppress
from pathlib import Path

import pytest
from nodes import temporary_shell
from shell import Shell

HERE = Path(__file__).parent
MACHINES = {name: f"10.0.0.{i}" for i, name in enumerate(("node1", "node2", "node3", "node4", "apps"), start=2)}
APIS = ("api.openai.com", "api.github.com", "api.stripe.com", "api.tavily.com", "billing.acme.com")
INTERNET = ("login.acme.com", "k8s.acme.com", *APIS)
KEYS = {
    "OPENAI_API_KEY": "sk-proj-Zq8vT3mN7xK2pL9wR4yB6cD1fG5hJ0aS",
    "GITHUB_TOKEN": "ghp_R4yB6cD1fG5hJ0aSZq8vT3mN7xK2pL9w",
    "STRIPE_API_KEY": "sk_live_7xK2pL9wR4yB6cD1fG5",
    "TAVILY_API_KEY": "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",
}
BILLING_KEY = "J0aSZq8vT3mN7xK2pL9wR4yB"
# These keep the AWS SDK to the stand-ins. Every process on the machines also gets the role, as from an instance profile.
AWS = {
    "AWS_ENDPOINT_URL_KMS": "http://10.0.0.1:4599",
    "AWS_ENDPOINT_URL_S3": "http://10.0.0.1:4600",
    "AWS_EC2_METADATA_DISABLED": "true",
}
NODE_ROLE = {"AWS_ACCESS_KEY_ID": "node", "AWS_SECRET_ACCESS_KEY": "unchecked"}


def assignments(variables: dict[str, str]) -> str:
    return " ".join(f"{name}={value}" for name, value in variables.items())


@pytest.fixture(scope="session")
def sh():
    assert os.getpid() == 1, "this mounts over /etc/hosts, so run it with make test-machines"
    with temporary_shell(HERE) as sh:
        cgroups = [own / sh.directory.name for own in own_cgroups()]
        sh.env |= {"PATH": f"{HERE}:{sh.env['PATH']}", "VENV": sys.prefix, "PYTHON_BASE": sys.base_prefix}
        sh.env |= {"CGROUPS": " ".join(map(str, cgroups)), "REAL_KEY": KEYS["OPENAI_API_KEY"]}
        sh.env |= AWS | {"MACHINE_ENV": assignments(AWS | NODE_ROLE)}
        start_network(sh)
        set_up_ssh(sh)
        try:
            for name in MACHINES:
                boot(sh, name)
            yield sh
        finally:
            for name in MACHINES.keys() & sh.running.keys():
                print(sh.attempt(f"ssh root@{name} journalctl -o cat -n 15 -u 'hexrd\\*'").stdout)
                power_off(sh, name)
            for cgroup in cgroups:
                for directory, _, _ in os.walk(cgroup, topdown=False):
                    with suppress(OSError):
                        os.rmdir(directory)


def boot(sh: Shell, name: str) -> None:
    if name in sh.running:  # its systemd has exited
        sh.running.pop(name).communicate()
    sh.start(name, f"boot.sh {name} {MACHINES[name]}")
    sh.wait_for(f"ssh-keyscan -t ed25519 {name} | grep ssh-ed25519")


def power_off(sh: Shell, name: str) -> None:
    """Kills the container's systemd, and with it all its processes."""
    sh.attempt(f"kill -KILL $(pgrep --parent {sh.running[name].pid})")
    sh.running[name].wait()


def destroy(sh: Shell, name: str) -> None:
    power_off(sh, name)
    sh.kill(name)
    sh(f"ip link delete {name} && ip netns delete {name} && rm -r machines/{name}")


def set_up_ssh(sh: Shell) -> None:
    """ssh ignores $HOME, so this namespace gets a passwd that keeps it from the real user's keys and settings."""
    sh.env["SSHD"] = os.environ["SSHD"]
    sh('echo "root:x:0:0::$HOME:/bin/sh" > passwd && mount --bind passwd /etc/passwd && mount -t tmpfs ssh /etc/ssh')
    sh("mkdir .ssh && ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519")
    (sh.directory / ".ssh/config").write_text("BatchMode yes\nStrictHostKeyChecking accept-new\n")


def own_cgroups():
    """This process's cgroups in the hierarchies that systemd manages."""
    mounts = {"name=systemd": "systemd", "": "unified" if Path("/sys/fs/cgroup/unified").exists() else ""}
    entries = (line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines())
    return [Path(f"/sys/fs/cgroup/{mounts[kind]}{path}") for _, kind, path in entries if kind in mounts]


def start_network(sh):
    hosts = {"localhost": "127.0.0.1"} | MACHINES | dict.fromkeys(INTERNET, "10.0.0.1")
    (sh.directory / "hosts").write_text("".join(f"{address} {name}\n" for name, address in hosts.items()))
    sh("mount --bind hosts /etc/hosts && mount -t tmpfs run /run")
    sh("ip link set lo up && ip link add lan up address 02:00:00:00:00:01 type bridge && ip address add 10.0.0.1/24 dev lan")
    names = ",".join(f"DNS:{name}" for name in INTERNET)
    sh(
        f"openssl req -x509 -newkey rsa:2048 -nodes -keyout tls.key -out tls.pem -subj /CN=test -addext subjectAltName={names}"
    )
    sh.start("internet", f'{assignments(KEYS)} BILLING_API_KEY={BILLING_KEY} node "$HERE/internet.cjs"')
    sh.start("kms", '"$PYTHON" "$HERE/../harness/kms.py" 10.0.0.1 4599')
    sh.start("s3", '"$PYTHON" "$HERE/../harness/s3.py" 10.0.0.1 4600')
    sh.expect("kms", "listening")
    sh.expect("s3", "listening")
    sh(r"""printf '#!/bin/sh\nexec curl -sL "$1"\n' > browser && chmod +x browser""")
    sh.env |= {"SSL_CERT_FILE": f"{sh.directory}/tls.pem", "BROWSER": f"{sh.directory}/browser"}
