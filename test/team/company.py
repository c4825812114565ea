"""Two networks with one cable between them. The company's has everything, and the runner's has only a CI job."""

import json
import os
import re
import secrets
import signal
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from shlex import quote
from urllib.parse import urlencode

from nodes import start_nodes
from shell import Shell, until

COMPANY, RUNNER = "10.77.0.1", "10.77.0.2"
BROKER = "tls://broker.acme.test:7444"
KEYS = {
    "OPENAI_API_KEY": "sk-proj-" + secrets.token_hex(24),
    "DD_API_KEY": secrets.token_hex(16),
    "DD_APP_KEY": secrets.token_hex(20),
    "DATABASE_URL": secrets.token_hex(16),  # its password
}
PIPELINE = {
    "sub": "project_path:acme/shop:ref_type:branch:ref:main",
    "namespace_id": "72",
    "project_id": "20",
    "job_project_id": "20",
    "pipeline_source": "push",
    "ref": "main",
    "ref_path": "refs/heads/main",
    "ref_protected": "true",
}


def connect_runner(sh: Shell) -> None:
    """Starts the process that keeps the runner's namespaces. Whatever hexrd writes there ends up below runner/."""
    sh("mkdir -p runner/tmp runner/lib runner/shm")
    (sh.directory / "hosts").write_text(
        f"127.0.0.1 localhost\n{COMPANY} broker.acme.test other.acme.test api.datadoghq.com\n"
    )
    mounts = "mount --bind hosts /etc/hosts; mount --bind runner/lib /var/lib; mount --bind runner/shm /dev/shm"
    sh.start("runner", f"unshare --net --mount sh -ec '{mounts}; echo ready; exec cat'")
    sh.expect("runner", "ready")
    pid = sh.running["runner"].pid
    sh(f"ip link add name company type veth peer name runner netns {pid}")
    sh(f"ip address add {COMPANY}/24 dev company && ip link set company up")
    sh(f"nsenter -t {pid} --net sh -ec 'ip address add {RUNNER}/24 dev runner; ip link set runner up; ip link set lo up'")


def start_company(sh: Shell) -> None:
    """Datadog's client connects before the hook takes over, so the runner can reach port 443, as it could on the internet."""
    (sh.directory / "keys.json").write_text(json.dumps(KEYS))
    sh(
        "openssl req -x509 -newkey rsa:2048 -nodes -keyout tls.key -out tls.pem -subj /CN=test"
        " -addext subjectAltName=IP:127.0.0.1,DNS:api.openai.com,DNS:api.datadoghq.com,DNS:db.acme.test"
    )
    sh.start("issuer", 'node "$HERE/../login/issuer.cjs" ${CI#*:}')
    sh.start("services", 'node "$HERE/services.cjs" ${SERVICES#*:}')
    start_nodes(sh, broker="/hexr/broker/acme/broker.acme.test", sidecar="/hexr/broker/acme/shop", audit="/hexr/auditor/ben")
    sh.start("balancer", f'node "$HERE/relay.cjs" {COMPANY}:7443 $N1 0')
    sh.start("internet", f'node "$HERE/relay.cjs" {COMPANY}:443 $SERVICES 0')
    for name in ("services", "balancer", "internet"):
        sh.expect(name, "listening")
    routes = "api.openai.com:443=$SERVICES,api.datadoghq.com:443=$SERVICES,db.acme.test:5432=$DB"
    sh.env["UPSTREAM"] = sh(f"echo --connect-to {routes} --upstream-ca tls.pem --private 127.0.0.1/32").strip()
    start_broker(sh, "broker", "$BROKER", "--listen-tls :7444")


def start_broker(sh: Shell, name: str, identity: str, listen: str) -> None:
    sh.start(name, f"hexrd {identity} broker {listen} $UPSTREAM")
    until(name, lambda: sh.attempt(f"hexrd broker --check {listen}").returncode == 0 or sh.running[name].poll() is not None)
    assert sh.running[name].poll() is None, sh.log(name)


@contextmanager
def postgres(sh: Shell) -> Iterator[str]:
    """Starts PostgreSQL, and returns its administrator's psql command."""
    with tempfile.TemporaryDirectory(prefix="pg") as data:
        owner = ""
        sh(f"cp tls.pem {data}/server.crt && install -m 600 tls.key {data}/server.key")
        if os.geteuid() == 0:  # PostgreSQL refuses to run as root, and the checkout may be in a private directory
            owner = "setpriv --reuid 65534 --regid 65534 --clear-groups --securebits +no_setuid_fixup"
            owner += " --inh-caps +dac_override --ambient-caps +dac_override"
            sh(f"chown -R 65534:65534 {data}")
        sh(f"{owner} initdb --no-sync --auth-host scram-sha-256 --username postgres {data}/db")
        tls = f"--ssl=on --ssl_cert_file={data}/server.crt --ssl_key_file={data}/server.key"
        sh.start("postgres", f"{owner} postgres -F -D {data}/db -k {data} -h 127.0.0.1 -p ${{DB#*:}} {tls}")
        sh.expect("postgres", "ready to accept connections")
        yield f"psql -h {Path(data)} -p ${{DB#*:}} -U postgres -Atc"
        with sh.running.pop("postgres") as server:
            server.send_signal(signal.SIGINT)  # unlike SIGTERM, it does not wait for running queries


def admit_pipeline(sh: Shell) -> None:
    """Gives the runner what a GitLab job has: its token, the cluster's CA and a repository."""
    sh.wait_for("curl -sf --cacert tls.pem https://$CI/jwks > jwks.json")
    sh("hexrd oidc add gl --kind gitlab --owner-id 72 --issuer https://$CI --jwks jwks.json --config n1/hexrd.yaml")
    sh("hexrd $ANN identity add 'spiffe://test.example/oidc/gl/20/protected/*' --tenant acme --agent shop")
    renew_token(sh)
    sh("cp ca.pem runner/")


def renew_token(sh: Shell) -> None:
    query = urlencode({"audience": "hexrd://test.example", "claims": json.dumps(PIPELINE)})
    issued = sh(f"curl -sf --cacert tls.pem -H 'Authorization: Bearer job' \"https://$CI/job?{query}\"")
    (sh.directory / "runner/token").write_text(json.loads(issued)["value"])


def put(sh: Shell, name: str, binding: str) -> None:
    sh(f"printf %s {KEYS[name]} | hexrd $OPS put {name} --agent acme/shop --broker {binding}")


def on_runner(sh: Shell, script: str) -> str:
    """Returns the command line that runs a script in the job, with an environment and a home of its own."""
    home = sh.directory / "runner"
    return (
        f"nsenter -t {sh.running['runner'].pid} --net --mount --wd={home} env -i PATH=$PATH HOME={home} TMPDIR={home}/tmp"
        f" PYTHON=$PYTHON HERE=$HERE PYTHONDONTWRITEBYTECODE=1 DD_INSTRUMENTATION_TELEMETRY_ENABLED=false HEXR_ADDR={COMPANY}:7443"
        f" HEXR_CA_FILE={home}/ca.pem HEXR_OIDC_TOKEN_FILE={home}/token HEXR_BROKER={BROKER} sh -ec {quote(script)}"
    )


def runner_processes(sh: Shell) -> list[Path]:
    network = Path(f"/proc/{sh.running['runner'].pid}/ns/net").readlink()

    def is_inside(process: Path) -> bool:
        try:
            return (process / "ns/net").readlink() == network
        except OSError:  # it has exited, or is somebody else's
            return False

    return [process for process in Path("/proc").glob("[0-9]*") if is_inside(process)]


def memory_of(process: Path) -> Iterator[bytes]:
    with (process / "mem").open("rb", buffering=0) as memory:
        for start, end in re.findall(r"(?m)^(\w+)-(\w+) rw", (process / "maps").read_text()):
            memory.seek(int(start, 16))
            yield memory.read(int(end, 16) - int(start, 16))


def keys_on_runner(sh: Shell) -> set[str]:
    """Searches the job's files, and the writable memory of each of its processes."""
    places = [iter([file.read_bytes()]) for file in (sh.directory / "runner").rglob("*") if file.is_file()]
    places += [memory_of(process) for process in runner_processes(sh)]
    return {name for place in places for data in place for name, key in KEYS.items() if key.encode() in data}
