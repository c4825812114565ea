"""A real PostgreSQL with a private CA at a private address, and a dev cluster of three nodes."""

import os
import tempfile
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
from database import PASSWORD, Database
from rotation import Example
from shell import free_ports

HBA = """
local all postgres trust
host all clear 127.0.0.1/32 password
host all hashed 127.0.0.1/32 md5
host all trusted 127.0.0.1/32 trust
host all rejected 127.0.0.1/32 reject
hostssl all all 127.0.0.1/32 scram-sha-256
"""
POOLER = """
[databases]
app = host=127.0.0.1 port={PORT}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = {POOLER}
unix_socket_dir =
auth_type = plain
auth_file = {DATA}/users
client_tls_sslmode = require
client_tls_key_file = {DATA}/pool.key
client_tls_cert_file = {DATA}/pool.pem
server_tls_sslmode = require
"""


@pytest.fixture(scope="session")
def db() -> Iterator[Database]:
    with tempfile.TemporaryDirectory(prefix="hx") as home, tempfile.TemporaryDirectory(prefix="pg") as data:
        db = Database(Path(home))
        db.env |= dict(zip(("PORT", "CLOSED", "POOLER"), free_ports(3), strict=True))
        db.env |= {"HERE": str(Path(__file__).parent), "DATA": data, "PYTHONPYCACHEPREFIX": home + "/pyc"}
        try:
            start_server(db)
            start_cluster(db)
            yield db
            assert PASSWORD not in "".join(log.read_text() for log in Path(home).rglob("*.log"))
        finally:
            db.attempt('kill -QUIT $(head -1 "$DATA/postmaster.pid"); hexrd dev stop')
            for name in list(db.running):
                db.kill(name)


@pytest.fixture(scope="session")
def pooler(db: Database) -> None:
    """PgBouncer, which asks for the password. Like Cloud SQL, it has its own CA and a name that ends in a dot."""
    new = "$AS_OWNER openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
    db(
        f'cd "$DATA" && {new} -subj /CN=ca -keyout ca.key -out ca.pem && cp ca.pem "$HOME" &&'
        f" {new} -subj /CN=pool -CA ca.pem -CAkey ca.key -keyout pool.key -out pool.pem"
        " -addext subjectAltName=DNS:pool.acme.test."
    )
    Path(db.env["DATA"], "users").write_text(f'"pooled" "{PASSWORD}"\n')
    Path(db.env["DATA"], "pooler.ini").write_text(POOLER.format_map(db.env))
    db.admin(f"create role pooled login password '{PASSWORD}'")
    libraries = '"$(echo "$(dirname "$(command -v pgbouncer)")"/../lib/*-linux-gnu)"'
    db.start("pooler", f'$AS_OWNER env LD_LIBRARY_PATH={libraries} pgbouncer "$DATA/pooler.ini"')
    db.expect("pooler", "process up")


@pytest.fixture
def example(db: Database) -> Iterator[Example]:
    with closing(Example(db)) as example:
        yield example


def start_server(db: Database) -> None:
    owner = ""
    if os.geteuid() == 0:  # PostgreSQL refuses to run as root
        owner = "setpriv --reuid 65534 --regid 65534 --clear-groups"
        if db.attempt(f'{owner} test -x "$(command -v initdb)"').returncode:  # the checkout is in a private directory
            owner += " --inh-caps +dac_override --ambient-caps +dac_override --securebits +no_setuid_fixup"
        os.chown(db.env["DATA"], 65534, 65534)
    db.env["AS_OWNER"] = owner
    db(f'{owner} initdb --no-sync --encoding UTF8 --username postgres "$DATA"')
    db(
        f"{owner} openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test"
        ' -addext subjectAltName=DNS:db.acme.test -keyout "$DATA/server.key" -out "$DATA/server.crt"'
    )
    Path(db.env["DATA"], "pg_hba.conf").write_text(HBA)
    db('echo "ssl = on" >> "$DATA/postgresql.conf"')
    db.start_postgres()
    for role in ("bot", "reader", "clear", "trusted", "rejected"):
        db.admin(f"create role {role} login password '{PASSWORD}'")
    db.admin(f"set password_encryption = md5; create role hashed login password '{PASSWORD}'")
    db.admin("create database app owner bot")


def start_cluster(db: Database) -> None:
    ports = {"db": db.env["PORT"], "alias": db.env["PORT"], "down": db.env["CLOSED"]}
    ports |= {"pool": db.env["POOLER"], "pool-alias": db.env["POOLER"]}
    db.env |= {
        "HEXRD_CONNECT_TO": ",".join(f"{name}.acme.test:5432=127.0.0.1:{port}" for name, port in ports.items()),
        "HEXRD_PRIVATE": "127.0.0.1/32",
        "HEXRD_UPSTREAM_CA": db.env["DATA"] + "/server.crt",
    }
    ignored = "PGSERVICE=none PGSSLMODE=disable PGREQUIREAUTH=password PGOPTIONS=--invalid PGSSLROOTCERT=none"
    db.start("cluster", f"{ignored} hexrd dev --nodes 3")
    db.expect("cluster", "It runs")
    db.put("db/app")
