"""An identity from certificate files."""

from __future__ import annotations

import ssl
import subprocess
from pathlib import Path

import pytest

from hexr import IdentityError, VaultClient, _identity
from hexr._workload import fetch
from hexr.testing import DevCluster


def write(directory: Path, cluster: DevCluster, agent: str) -> None:
    raws = fetch(cluster.identity(agent)["SPIFFE_ENDPOINT_SOCKET"], 30)
    assert isinstance(raws, list)
    (directory / "CERT").write_bytes(raws[0].chain)
    (directory / "KEY").write_bytes(raws[0].key)
    (directory / "CA").write_text(ssl.DER_cert_to_PEM_cert(raws[0].authorities))


@pytest.fixture(autouse=True)
def files(tmp_path: Path, cluster: DevCluster, agent: str, monkeypatch: pytest.MonkeyPatch) -> None:
    write(tmp_path, cluster, agent)
    monkeypatch.setattr(_identity, "TIMEOUT", 0.1)
    monkeypatch.setenv("HEXR_ADDR", cluster.nodes()[0]["address"])
    for name in ("CERT", "KEY", "CA"):
        monkeypatch.setenv(f"HEXR_{name}_FILE", str(tmp_path / name))


@pytest.mark.parametrize("encoding", ["ascii", "utf-8-sig", "utf-16"])
def test_files_are_an_identity(tmp_path: Path, agent: str, encoding: str) -> None:
    for file in tmp_path.iterdir():
        file.write_text(file.read_text(), encoding=encoding, newline="\r\n")
    with VaultClient(tenant="acme") as vault:
        vault.put("K", "v")
        assert vault.get_secret("K").scope == f"spiffe://hexr.cloud/agent/{agent}/*"


def reissue(directory: Path, cluster: DevCluster, generate: str, usage: str = "clientAuth") -> None:
    """Replaces KEY and CERT with OpenSSL's."""
    if not subprocess.getoutput("openssl version").startswith(("OpenSSL 3", "OpenSSL 4")):
        pytest.skip("needs the openssl command, version 3 or later")
    script = f"""openssl {generate} >KEY
        printf '%s\\n' subjectAltName=URI:spiffe://hexr.cloud/agent/acme/openssl/main \\
            keyUsage=digitalSignature extendedKeyUsage={usage} >extensions
        openssl req -new -key KEY -passin pass:word -subj /O=acme |
            openssl x509 -req -CA CA -CAkey "$0" -set_serial 1 -extfile extensions -out CERT"""
    subprocess.run(["sh", "-ec", script, cluster.issuer.parent / "ca" / "ca-key.pem"], cwd=directory, check=True)


@pytest.mark.parametrize(
    "generate", ["genrsa -traditional", "ecparam -name prime256v1 -genkey", "genpkey -algorithm ed25519"]
)
def test_keys_from_openssl(tmp_path: Path, cluster: DevCluster, generate: str) -> None:
    reissue(tmp_path, cluster, generate)
    with VaultClient() as vault:
        vault.put("K", generate)
    assert subprocess.check_output([cluster.program, "get", "K"], text=True).strip() == generate


@pytest.mark.parametrize(
    ("generate", "usage", "said"),
    [
        ("genpkey -algorithm ed25519", "serverAuth", "lacks clientAuth"),
        ("genpkey -algorithm ed25519 -aes256 -pass pass:word", "clientAuth", "is encrypted"),
        ("genrsa -traditional -aes256 -passout pass:word", "clientAuth", "is encrypted"),
    ],
)
def test_unusable_files_from_openssl(tmp_path: Path, cluster: DevCluster, generate: str, usage: str, said: str) -> None:
    reissue(tmp_path, cluster, generate, usage)
    with pytest.raises(IdentityError, match=said):
        VaultClient().get("K")
    assert said in subprocess.run([cluster.program, "get", "K"], text=True, capture_output=True, check=False).stderr


def test_replaced_files_are_read_again(tmp_path: Path, cluster: DevCluster) -> None:
    with pytest.raises(IdentityError, match="not the agent that it declares"):
        VaultClient(tenant="replaced").exists("K")
    write(tmp_path, cluster, "replaced/bot")
    with VaultClient(tenant="replaced") as vault:
        assert not vault.exists("K")


@pytest.mark.parametrize(
    ("variable", "file", "said"),
    [
        ("HEXR_KEY_FILE", "", "HEXR_KEY_FILE is not set"),
        ("HEXR_KEY_FILE", "CERT", "no PEM block PRIVATE KEY"),
        ("HEXR_KEY_FILE", "other/KEY", "does not match"),
        ("HEXR_CA_FILE", "missing", "HEXR_CA_FILE: No such file"),
        ("HEXR_CERT_FILE", "other", "not a regular file"),
        ("HEXR_CERT_FILE", "CA", "not an X.509-SVID"),
    ],
)
def test_a_wrong_file_is_named(
    tmp_path: Path, cluster: DevCluster, monkeypatch: pytest.MonkeyPatch, variable: str, file: str, said: str
) -> None:
    (tmp_path / "other").mkdir()
    write(tmp_path / "other", cluster, "acme/other")
    monkeypatch.setenv(variable, file and str(tmp_path / file))
    with pytest.raises(IdentityError, match=said) as raised:
        VaultClient().get("K")
    assert raised.value.__context__ is None
