"""Three nodes with the Vault-compatible API, and a Vault server to compare with. `env $REAL` points a command at that server."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from nodes import start_nodes, temporary_shell
from shell import Shell

NODES = ("n1", "n2", "n3")


@pytest.fixture(scope="session")
def sh() -> Iterator[Shell]:
    with temporary_shell(Path(__file__).parent, "SERVER") as sh:
        # The tools and their libraries must call only our servers.
        sh.env |= dict.fromkeys(
            ("CHECKPOINT_DISABLE", "AWS_EC2_METADATA_DISABLED", "SNOWFLAKE_DISABLE_PLATFORM_DETECTION"), "true"
        )
        sh.env |= {"DO_NOT_TRACK": "1", "SCARF_ANALYTICS": "false", "OTEL_SDK_DISABLED": "true"}
        sh.env["DBUS_SESSION_BUS_ADDRESS"] = "disabled:"
        sh.env |= {"VAULT_ADDR": f"https://{sh.env['N1']}", "REAL": f"VAULT_ADDR=http://{sh.env['SERVER']} VAULT_TOKEN=root"}
        sh("echo 'disable_clustering = true' > server.hcl")  # or it would also take the next port
        sh.start(
            "vault",
            "vault server -dev -config server.hcl -dev-no-store-token -dev-root-token-id root -dev-listen-address $SERVER",
        )
        start_cluster(sh)
        sh.wait_for("env $REAL vault kv put secret/imported/k value=moved")
        yield sh


def start_cluster(sh: Shell) -> None:
    start_nodes(sh, bot="acme/bot")
    sh.env["VAULT_CACERT"] = "ca.pem"
    sh('node "$HERE/id_token.cjs"')
    sh("hexrd oidc add k8s --config n1/hexrd.yaml --kind kubernetes --issuer https://kubernetes.example --jwks jwks.json")
    sh("hexrd $ANN identity add 'spiffe://test.example/oidc/k8s/ns/{tenant}/sa/{agent}'")
    sh("hexrd $ANN settings set vault_api true")
    for node in NODES:
        sh.wait_for(f"vault status -address https://${node.upper()}")
