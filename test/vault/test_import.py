"""`hexrd import --from vault`, out of a real Vault server over TLS."""

import json
from collections.abc import Iterator

import pytest
from shell import Shell, free_ports

VAULT = "env $SOURCE vault"
IMPORT = "hexrd $OPS import --from vault"
SECRETS = {
    "app": {"value": "hunter2"},
    "app/db": {"password": "hunter2 <é>\n", "port": 5432, "tls": {"on": True}},
    "app/deep/er/key": {"value": '{"hunter2": 1}'},
    "other": {"value": "hunter2"},
}


@pytest.fixture(scope="module", autouse=True)
def source(sh: Shell) -> Iterator[None]:
    address = f"127.0.0.1:{free_ports(1)[0]}"
    sh.env["SOURCE"] = f"VAULT_ADDR=https://{address} VAULT_TOKEN=source-root VAULT_CACERT=source/vault-ca.pem"
    sh("mkdir source")
    flags = f"-dev-no-store-token -dev-root-token-id=source-root -dev-listen-address={address}"
    sh.start("source", f"vault server -config=server.hcl -dev-tls -dev-tls-cert-dir=source {flags}")
    sh.expect("source", "Root Token")
    yield
    sh.kill("source")


def mount(sh: Shell, path: str, version: int) -> None:
    sh(f"{VAULT} secrets enable -path={path} -version={version} kv")
    sh.wait_for(f"{VAULT} kv put {path}/app value=outdated")
    for name, data in SECRETS.items():
        (sh.directory / "source/data.json").write_text(json.dumps(data))
        sh(f"{VAULT} kv put {path}/{name} @source/data.json")


def run_import(sh: Shell, arguments: str, code: int = 0, env: str = "") -> str:
    done = sh.attempt(f"env $SOURCE {env} {IMPORT} {arguments} 2>&1")
    assert done.returncode == code, done.stdout
    assert "hunter2" not in done.stdout
    assert "source-root" not in done.stdout
    return done.stdout


@pytest.mark.parametrize("version", [1, 2])
def test_values_arrive(sh: Shell, version: int) -> None:
    name = f"kv{version}"
    mount(sh, f"team/{name}", version)
    sh(f"hexrd cert issue acme/{name} --name {name}")
    agent = "hexrd " + sh.env["BOT"].replace("bot", name)
    assert "3 stored, 0 skipped" in run_import(sh, f"team/{name}/app --agent acme/{name}")
    assert "1 stored, 3 skipped" in run_import(sh, f"team/{name} --agent acme/{name}")
    assert sh(f"{agent} get app") == "hunter2"
    assert sh(f"{agent} get app/deep/er/key") == '{"hunter2": 1}'
    assert json.loads(sh(f"{agent} get app/db")) == SECRETS["app/db"]
    assert sh(f"{agent} get app/db --field port") == "5432"
    assert "3 stored" in run_import(sh, f"team/{name}/app/db --split --prefix p/ --agent acme/{name}")
    assert sh(f"{agent} get p/app/db/password") == "hunter2 <é>\n"
    assert "no secrets" in run_import(sh, f"team/{name}/typo --agent acme/{name}", 3)


def test_faults_are_found_first(sh: Shell) -> None:
    mount(sh, "odd", 2)
    sh(f"{VAULT} kv put 'odd/50% off?' value=hunter2 && {VAULT} kv delete odd/other")
    sh(f"{VAULT} kv metadata put -custom-metadata=owner=ann odd/app")
    sh(f"{VAULT} kv metadata put -custom-metadata=note={'n' * 300} odd/app/db")
    policy = 'path "odd/*" { capabilities = ["read", "list"] } path "odd/metadata/app/deep*" { capabilities = ["deny"] }'
    sh(f"echo '{policy}' | {VAULT} policy write odd -")
    reader = "VAULT_TOKEN=" + sh(f"{VAULT} token create -policy=odd -field=token")
    said = run_import(sh, "odd/ --agent acme/odd", 2, reader)
    for fault in ['"50% off?": not a valid path', '"app/db": its custom metadata', '"app/deep/": Vault answered 403']:
        assert fault in said
    assert sh("hexrd $OPS list --agent acme/odd -o json") == ""

    sh(f"{VAULT} write sys/quotas/rate-limit/odd path=odd/ rate=4")
    assert "other: skipped: it has no current" in run_import(sh, "odd/ --agent acme/odd --skip-invalid", 0, reader)
    assert json.loads(sh("hexrd $OPS list --agent acme/odd -o json"))["metadata"] == {"owner": "ann"}


def test_wrong_sources(sh: Shell) -> None:
    assert "only KV" in run_import(sh, "identity/ --agent acme/none", 1)
    assert "that the mount exists" in run_import(sh, "typo/ --agent acme/none", 1)
    assert "check the token" in run_import(sh, "secret/ --agent acme/none", 1, "VAULT_TOKEN=hunter2")
    assert "certificate" in run_import(sh, "secret/ --agent acme/none", 1, "VAULT_CACERT=")
    assert "set VAULT_ADDR" in run_import(sh, "secret/ --agent acme/none", 1, "VAULT_ADDR=")
