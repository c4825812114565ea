"""Three nodes with certificates of `hexrd cert`, two real issuers, key sync, and a broker that logs in."""

import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from shell import Shell, free_ports, until


@pytest.fixture(scope="session")
def sh() -> Iterator[Shell]:
    with tempfile.TemporaryDirectory(prefix="hx") as directory:  # short, for the unix sockets
        sh = Shell(Path(directory))
        names = ("N1", "N2", "N3", "ETCD", "PEER", "K8S", "CI")
        sh.env |= {name: f"127.0.0.1:{port}" for name, port in zip(names, free_ports(len(names)), strict=True)}
        sh.env |= {"HERE": str(Path(__file__).parent), "PYTHON": sys.executable, "TMPDIR": directory}
        try:
            start_issuers(sh)
            start_cluster(sh)
            admit_pods(sh)
            yield sh
        finally:
            for name in list(sh.running):
                sh.kill(name)
                print(f"--- {name}\n{sh.log(name)[-800:]}")  # noqa: T201


def start_issuers(sh: Shell) -> None:
    sh("openssl genrsa -out sa.key 2048 && echo admin,admin,admin,system:masters > users")
    sh(
        "openssl req -x509 -newkey rsa:2048 -nodes -keyout tls.key -out tls.pem -subj /CN=test"
        " -addext subjectAltName=IP:127.0.0.1,DNS:api.openai.com"
    )
    sh.start("issuer", 'node "$HERE/issuer.cjs" ${CI#*:}')
    sh.start(
        "etcd",
        "etcd --listen-client-urls http://$ETCD --advertise-client-urls http://$ETCD --listen-peer-urls http://$PEER"
        " --initial-advertise-peer-urls http://$PEER --initial-cluster default=http://$PEER",
    )
    sh.start(
        "kubernetes",
        "kube-apiserver --etcd-servers http://$ETCD --bind-address 127.0.0.1 --advertise-address 127.0.0.1 --secure-port ${K8S#*:}"
        " --tls-cert-file tls.pem --tls-private-key-file tls.key --token-auth-file users --authorization-mode RBAC"
        " --service-account-issuer https://$K8S --service-account-key-file sa.key --service-account-signing-key-file sa.key"
        " --service-cluster-ip-range 10.0.0.0/24 --endpoint-reconciler-type none",
    )
    sh("kubectl config set-cluster test --server https://$K8S --certificate-authority tls.pem")
    sh("kubectl config set-credentials admin --token admin")
    sh("kubectl config set-context test --cluster test --user admin && kubectl config use-context test")
    sh.wait_for("kubectl get --raw /readyz")
    sh("kubectl create namespace acme && kubectl -n acme create serviceaccount bot")


def start_cluster(sh: Shell) -> None:
    sh("hexrd cert init test.example --nodes n1=$N1,n2=$N2,n3=$N3 --operator ann")
    for node in ("n1", "n2", "n3"):
        sh.start(node, f"hexrd start --config {node}/hexrd.yaml")
    sh("hexrd init --from .")
    sh.env |= {"HEXR_ADDR": sh("echo $N1,$N2,$N3").strip(), "HEXR_CA_FILE": "ca.pem"}
    for name, identity in {"sync": "/hexr/keysync/sync", "ops": "/hexr/provisioner/acme/ops"}.items():
        sh(f"hexrd cert issue {identity} --name {name}")
    sh.env |= {name.upper(): f"--cert {name}/cert.pem --key {name}/key.pem" for name in ("ann", "sync", "ops")}
    until("three voters", lambda: sh("hexrd $ANN members -o json").count('"voter"') == 3)
    sh("hexrd $ANN status")
    sh("printf plain | hexrd $OPS put db/url --agent acme/bot")
    sh("printf sk-real-1234567890 | hexrd $OPS put api-keys/openai --broker openai --agent acme/bot")


def admit_pods(sh: Shell) -> None:
    add = "hexrd oidc add --config n1/hexrd.yaml --kind kubernetes --issuer https://$K8S"
    sh(f"{add} k8s && {add} k8s-broker --audience hexrd://test.example/broker")
    sh("hexrd $ANN identity add 'spiffe://test.example/oidc/k8s/ns/{tenant}/sa/{agent}'")
    sh("hexrd $ANN identity add spiffe://test.example/oidc/k8s-broker/ns/acme/sa/bot --broker acme/bot")
    sh("kubectl -n acme create token bot --audience hexrd://test.example > token")
    sh("kubectl -n acme create token bot --audience hexrd://test.example/broker > broker-token")
    sh("kubectl -n acme create token bot > other")
    sh.start("sync", "hexrd $SYNC oidc sync --every 2s --issuer-ca tls.pem --issuer-token https://$K8S=other")
    sh.env["HEXR_BROKER"] = "./broker.sock"
    sh.env["UPSTREAM"] = f"--connect-to api.openai.com:443={sh.env['CI']} --upstream-ca tls.pem --private 127.0.0.0/8"
    sh.start("broker", "HEXR_ADDR=$N3 HEXR_OIDC_TOKEN_FILE=broker-token hexrd broker --listen $HEXR_BROKER $UPSTREAM")
    sh.wait_for("hexrd broker --check --listen $HEXR_BROKER")
