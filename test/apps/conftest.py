"""An internet of stand-ins, in the namespaces that `make test-apps` provides."""

import json
import socket
import threading
from collections.abc import Iterator

import pytest
from application import ROOTS
from services import HOSTS, PRIVATE_HOST, Services
from shell import Shell

# Both are addresses of the namespace's loopback device. The broker and the applications' guards tell them apart.
PUBLIC_ADDRESS, PRIVATE_ADDRESS = "11.0.0.1", "10.0.0.1"
QUIET_CHROMIUM = {
    "BrowserNetworkTimeQueriesEnabled": False,
    "BrowserSignin": 0,
    "ComponentUpdatesEnabled": False,
    "DnsOverHttpsMode": "off",
    "MetricsReportingEnabled": False,
    "SafeBrowsingProtectionLevel": 0,
}


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--project", action="append", default=[], help="a folder of projects/ that is installed")


@pytest.fixture(scope="session")
def services(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Services]:
    """The stand-ins have the services' names, so they also see the requests that miss the broker."""
    assert [name for _, name in socket.if_nameindex()] == ["lo"], "use `make test-apps`"
    sh = Shell(tmp_path_factory.mktemp("internet"))
    resolve_hosts(sh)
    certify_hosts(sh)
    with Services(sh.directory / "tls.pem", sh.directory / "tls.key") as services:
        threading.Thread(target=services.serve_forever).start()
        yield services
        services.shutdown()


def resolve_hosts(sh: Shell) -> None:
    sh(f"ip address add {PUBLIC_ADDRESS} dev lo && ip address add {PRIVATE_ADDRESS} dev lo")
    addresses = dict.fromkeys(HOSTS, PUBLIC_ADDRESS) | {PRIVATE_HOST: PRIVATE_ADDRESS}
    addresses |= dict.fromkeys(["localhost", socket.gethostname()], "127.0.0.1")
    (sh.directory / "hosts").write_text("".join(f"{address} {host}\n" for host, address in addresses.items()))
    sh("mount --bind hosts /etc/hosts")


def certify_hosts(sh: Shell) -> None:
    """Issues tls.pem from a CA that the system and Chromium trust, as they would a public one."""
    create = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
    sh(f"{create} -subj /CN=root -addext keyUsage=keyCertSign -keyout ca.key -out ca.pem")
    sh(
        f"{create} -subj /CN=services -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE "
        f"-addext subjectAltName={','.join(f'DNS:{host}' for host in HOSTS)} -keyout tls.key -out tls.pem"
    )
    sh(f"mkdir certs && cp ca.pem certs/{ROOTS.name} && openssl rehash certs && mount --bind certs {ROOTS.parent}")
    sh("mkdir -p chromium/policies/managed && mount --bind chromium /etc/chromium")
    policies = QUIET_CHROMIUM | {"CACertificates": [sh("openssl x509 -in ca.pem -outform DER | base64 -w0")]}
    (sh.directory / "chromium/policies/managed/test.json").write_text(json.dumps(policies))
