"""Three nodes with certificates of `hexrd cert`, two real issuers, key sync, and a broker that logs in."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from nodes import start_nodes, temporary_shell
from shell import Shell


@pytest.fixture(scope="session")
def sh() -> Iterator[Shell]:
    with temporary_shell(Path(__file__).parent, "ETCD", "PEER", "K8S", "CI") as sh:
        start_issuers(sh)
        start_cluster(sh)
        admit_pods(sh)
        yield sh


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
    start_nodes(sh, sync="/hexr/keysync/sync")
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
    sh("kubectl -n acme create token bot --duration 87600h > other")
    sh.start("sync", "hexrd $SYNC oidc sync --every 2s --issuer-ca tls.pem --issuer-token https://$K8S=other")
    sh.env["HEXR_BROKER"] = "./broker.sock"
    sh.env["UPSTREAM"] = f"--connect-to api.openai.com:443={sh.env['CI']} --upstream-ca tls.pem --private 127.0.0.0/8"
    sh.start("broker", "HEXR_ADDR=$N3 HEXR_OIDC_TOKEN_FILE=broker-token hexrd broker --listen $HEXR_BROKER $UPSTREAM")
    sh.wait_for("hexrd broker --check --listen $HEXR_BROKER")
