"""Three nodes with the Vault-compatible API, and a Vault server to compare with. `env $REAL` points a command at that server."""

import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from shell import Shell, free_ports, until

NODES = ("n1", "n2", "n3")


@pytest.fixture(scope="session")
def sh() -> Iterator[Shell]:
    with tempfile.TemporaryDirectory(prefix="hx") as directory:  # short, for the unix sockets
        sh = Shell(Path(directory))
        names = ("N1", "N2", "N3", "SERVER")
        sh.env |= {name: f"127.0.0.1:{port}" for name, port in zip(names, free_ports(len(names)), strict=True)}
        sh.env |= {"HERE": str(Path(__file__).parent), "PYTHON": sys.executable, "TMPDIR": directory}
        # The tools and their libraries must call only our servers.
        sh.env |= dict.fromkeys(
            ("CHECKPOINT_DISABLE", "AWS_EC2_METADATA_DISABLED", "SNOWFLAKE_DISABLE_PLATFORM_DETECTION"), "true"
        )
        sh.env["DBUS_SESSION_BUS_ADDRESS"] = "disabled:"
        sh.env |= {"VAULT_ADDR": f"https://{sh.env['N1']}", "REAL": f"VAULT_ADDR=http://{sh.env['SERVER']} VAULT_TOKEN=root"}
        try:
            sh("echo 'disable_clustering = true' > server.hcl")  # or it would also take the next port
            sh.start(
                "vault",
                "vault server -dev -config server.hcl -dev-no-store-token -dev-root-token-id root -dev-listen-address $SERVER",
            )
            start_cluster(sh)
            sh.wait_for("env $REAL vault kv put secret/imported/k value=moved")
            yield sh
        finally:
            for name in list(sh.running):
                sh.kill(name)
                print(f"--- {name}\n{sh.log(name)[-800:]}")


def start_cluster(sh: Shell) -> None:
    sh("hexrd cert init test.example --nodes n1=$N1,n2=$N2,n3=$N3 --operator ann")
    for node in NODES:
        sh.start(node, f"hexrd start --config {node}/hexrd.yaml")
    sh("hexrd init --from .")
    sh("hexrd cert issue /hexr/provisioner/acme/ops --name ops && hexrd cert issue acme/bot --name bot")
    sh.env |= {"HEXR_ADDR": sh("echo $N1,$N2,$N3").strip(), "HEXR_CA_FILE": "ca.pem", "VAULT_CACERT": "ca.pem"}
    sh.env |= {name.upper(): f"--cert {name}/cert.pem --key {name}/key.pem" for name in ("ann", "ops", "bot")}
    until("three voters", lambda: sh("hexrd $ANN members -o json").count('"voter"') == 3)
    sh('node "$HERE/id_token.cjs"')
    sh("hexrd oidc add k8s --config n1/hexrd.yaml --kind kubernetes --issuer https://kubernetes.example --jwks jwks.json")
    sh("hexrd $ANN identity add 'spiffe://test.example/oidc/k8s/ns/{tenant}/sa/{agent}'")
    sh("hexrd $ANN settings set vault_api true")
    for node in NODES:
        sh.wait_for(f"vault status -address https://${node.upper()}")
