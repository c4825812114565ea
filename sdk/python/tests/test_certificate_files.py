"""An identity from certificate files."""

from __future__ import annotations

import asyncio
import ssl
import subprocess
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from hexr import AsyncVaultClient, IdentityError, VaultClient, _identity
from hexr._api import Request
from hexr._net.connection import Connection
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


def sign_again(directory: Path, ca_key: Path | None = None, age: timedelta = timedelta(0)) -> None:
    """Replaces CERT with a copy of that age. Without a key, it comes from a CA that the nodes do not trust."""
    key = (
        serialization.load_pem_private_key(ca_key.read_bytes(), None) if ca_key else ec.generate_private_key(ec.SECP256R1())
    )
    old = x509.load_pem_x509_certificate((directory / "CERT").read_bytes())
    new = x509.CertificateBuilder(old.issuer, old.subject, old.public_key(), x509.random_serial_number())
    new = new.not_valid_before(datetime.now(UTC) - age).not_valid_after(old.not_valid_after_utc)
    for extension in old.extensions:
        new = new.add_extension(extension.value, extension.critical)
    (directory / "CERT").write_bytes(new.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM))


@pytest.mark.parametrize("kind", ["sync", "async"])
def test_a_certificate_of_the_new_ca_is_used_at_once(tmp_path: Path, cluster: DevCluster, agent: str, kind: str) -> None:
    sign_again(tmp_path)
    with pytest.raises(IdentityError, match="NO_IDENTITY"):
        VaultClient().put("K", "v")
    write(tmp_path, cluster, agent)
    version = VaultClient().put("K", "v") if kind == "sync" else asyncio.run(AsyncVaultClient().put("K", "v"))
    assert version == 1


@pytest.mark.parametrize("first", ["call", "watch"])
def test_the_successor_of_a_revoked_certificate_is_used(tmp_path: Path, cluster: DevCluster, agent: str, first: str) -> None:
    ca_key = cluster.issuer.parent / "ca" / "ca-key.pem"
    sign_again(tmp_path, ca_key, age=timedelta(hours=2))
    with VaultClient() as vault, vault.watch() as changes:
        sign_again(tmp_path, ca_key)
        done = cluster.run("/hexr/operator/ann", cluster.program, "block", f"agent/{agent}", "--issued-before=1h")
        assert done.returncode == 0, done.stderr
        if first == "call":
            vault.put("K", "v")
        else:
            subprocess.run([cluster.program, "put", "K"], input=b"v", check=True)
        assert next(changes).path == "K"


@pytest.mark.usefixtures("patient")
@pytest.mark.parametrize(("keeps_changing", "tries"), [(False, 1), (True, 2)])
def test_only_a_changed_certificate_gets_one_more_try(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, keeps_changing: bool, tries: int
) -> None:
    sent, send = [], Connection.send

    def count(connection: Connection, request: Request[object]) -> None:
        sent.append(request)
        if keeps_changing:
            sign_again(tmp_path)
        send(connection, request)

    sign_again(tmp_path)
    monkeypatch.setattr(Connection, "send", count)
    with pytest.raises(IdentityError, match="NO_IDENTITY"):
        VaultClient().get("REFUSED")
    assert sum(request.path == "REFUSED" for request in sent) == tries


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
