"""A laptop in an office. Run by `make test-proxy`, which provides its namespaces.

The laptop is 10.0.0.2, and has a route only to 10.0.0.1, which has the proxies and the intranet. Behind them, 192.0.2.1 stands
for the internet.
"""

import socket
from collections.abc import Iterator
from pathlib import Path

import pytest
from services import REAL
from shell import Shell

HOSTS = {
    "api.openai.com": "192.0.2.1",
    "github.com": "192.0.2.1",
    "docs.test": "192.0.2.1",
    "api.anthropic.com": "192.0.2.1",  # only the proxy resolves it
    "api.groq.com": "10.0.0.1",
    "api.deepseek.com": "198.18.0.1",  # as a VPN client resolves it
    "wiki.corp.test": "10.0.0.1",
}
PROXIES = {3128: "", 3129: 'Filter "names"\nFilterDefaultDeny Yes\n'}


@pytest.fixture(scope="session")
def office(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shell]:
    assert [name for _, name in socket.if_nameindex()] == ["lo"], "use `make test-proxy`"
    sh = Shell(tmp_path_factory.mktemp("home"))
    sh(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=services "
        f"-addext subjectAltName=DNS:{',DNS:'.join(HOSTS)} -keyout tls.key -out tls.pem"
    )
    (sh.directory / "all").write_text("127.0.0.1 localhost\n" + "".join(f"{ip} {host}\n" for host, ip in HOSTS.items()))
    sh("echo '[a-z]$' >names && mount --bind all /etc/hosts")
    sh("echo nameserver 127.0.0.1 >resolv && mount --bind resolv /etc/resolv.conf")
    try:
        sh.start("outside", f"unshare --net --mount python -B {Path(__file__).with_name('outside.py')}")
        sh.expect("outside", "ready")
        pid = sh.running["outside"].pid
        outside = f"nsenter --target {pid} --net --mount --wd"
        sh("grep -v anthropic all >some && mount --bind some /etc/hosts")
        sh(f"ip link add lan type veth peer lan netns {pid} && ip addr add 10.0.0.2/24 dev lan && ip link set lan up")
        for step in ("link set lo up", "link set lan up", "addr add 10.0.0.1/24 dev lan", "addr add 192.0.2.1 dev lo"):
            sh(f"{outside} ip {step}")
        sh(f"{outside} ip addr add 198.18.0.1 dev lo && ip route add 198.18.0.1 via 10.0.0.1")
        for port, rules in PROXIES.items():
            (sh.directory / f"{port}.conf").write_text(f"Port {port}\nListen 10.0.0.1\nBasicAuth ann open-sesame\n{rules}")
            sh.start(str(port), f"{outside} tinyproxy -d -c {port}.conf")
            sh.wait_for(f"curl -s http://10.0.0.1:{port}")
        sh.env |= {"SSL_CERT_FILE": f"{sh.directory}/tls.pem", "HEXRD_PRIVATE": "192.0.2.1/32"}
        sh("curl -sS https://docs.test", code=7)
        keys = ("OPENAI_API_KEY", "ANTHROPIC_API_KEY", "GROQ_API_KEY", "GITHUB_TOKEN")
        (sh.directory / "keys.env").write_text("".join(f"{name}={REAL}{name}\n" for name in keys))
        sh("SSL_CERT_FILE= hexrd run --proxy -- true")  # the cluster and its broker start before the proxy and CA are set
        yield sh
    finally:
        sh.attempt("hexrd dev stop")
        for name in list(sh.running):
            sh.kill(name)


@pytest.fixture
def sh(office: Shell, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shell]:
    """A shell with HTTPS_PROXY, in a new project that remembers --proxy."""
    sh = Shell(tmp_path_factory.mktemp("shop"))
    sh.env = office.env | {"HTTPS_PROXY": "http://ann:open%2Dsesame@10.0.0.1:3128"}
    assert REAL not in sh("hexrd run --proxy --import ~/keys.env -- env")
    yield sh
    for name in list(sh.running):
        sh.kill(name)
