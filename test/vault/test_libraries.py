"""Vault's client libraries for Python, Node and Go."""

import hvac
import pytest
from shell import Shell


@pytest.mark.filterwarnings("ignore:The raise_on_deleted_version")
def test_hvac(sh: Shell) -> None:
    files = sh.directory
    client = hvac.Client(sh.env["VAULT_ADDR"], token="stale", verify=str(files / "ca.pem"))
    client.session.trust_env = False
    assert not client.is_authenticated()
    client.auth.jwt.jwt_login("any", (files / "token").read_text())
    assert client.is_authenticated()
    assert client.sys.is_initialized()
    assert not client.sys.is_sealed()
    kv = client.secrets.kv.v2
    kv.create_or_update_secret("python/k", {"a": 1}, cas=0)
    kv.patch("python/k", {"b": "é"})
    assert kv.read_secret("python/k")["data"]["data"] == {"a": 1, "b": "é"}
    kv.destroy_secret_versions("python/k", [1])
    assert kv.read_secret_metadata("python/k")["data"]["versions"]["1"]["destroyed"]
    with pytest.raises(hvac.exceptions.Forbidden):
        kv.read_secret("python/k", mount_point="agent/acme/other")
    kv.delete_latest_version_of_secret("python/k")
    with pytest.raises(hvac.exceptions.InvalidPath):
        kv.read_secret("python/k")
    assert kv.read_secret("python/k", raise_on_deleted_version=False)["data"]["metadata"]["version"] == 2
    kv.create_or_update_secret("python/k", {"c": 3}, cas=2)
    kv.undelete_secret_versions("python/k", [2])
    assert kv.read_secret_version("python/k", 2)["data"]["data"] == {"a": 1, "b": "é"}


def test_node_vault(sh: Shell) -> None:
    assert sh('NODE_EXTRA_CA_CERTS=ca.pem node "$HERE/node_client.cjs"') == "done\n"


def test_go(sh: Shell) -> None:
    assert sh("VAULT_CLIENT_CERT=bot/cert.pem VAULT_CLIENT_KEY=bot/key.pem goclient").splitlines() == [
        "policies [agent]",
        "sealed false",
        "patched map[a:1 b:2]",
        "rolled back map[a:1]",
        "destroyed true",
        "keys [k]",
        "missing true",
    ]
