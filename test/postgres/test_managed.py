"""Clients, URLs and servers work as managed databases set them up."""

import hashlib
import re

import pytest
from database import PASSWORD, PROVISIONER, TARGET, WHO, Database, run

pytestmark = pytest.mark.usefixtures("pooler")

POOLED = "postgresql://pooled@pool.acme.test/app"
OPTIONS = "?sslrootcert=ca.pem&require_auth=password"


@pytest.mark.parametrize("flags", ["--as acme/bot", "--as acme/bot --proxy"])
def test_code_that_requires_tls(db: Database, flags: str) -> None:
    assert db(run('python "$HERE/managed.py"; node "$HERE/managed.cjs"', flags=flags)) == "bot\n" * 4


def test_copy_cancellation_and_errors_over_tls(db: Database) -> None:
    secure = 'export DATABASE_URL="$DATABASE_URL&sslmode=require"; '
    assert db(run(secure + 'python "$HERE/drivers.py" psycopg')) == "bot ok\n"
    assert "WRONG_KEY" in db(run(secure + 'psql "$DATABASE_URL&password=x"'), 2)


def test_variables_that_contradict_the_local_port(db: Database) -> None:
    variables = (
        "PGCHANNELBINDING=require PGSSLMODE=verify-full PGSSLROOTCERT=system PGSSLNEGOTIATION=direct"
        " PGREQUIREAUTH=scram-sha-256 PGGSSENCMODE=require PGSSLCERTMODE=require PGHOSTADDR=127.0.0.2"
    )
    both = WHO + "; " + WHO.replace("_URL", "_URL&sslmode=verify-full")
    assert db(f"{variables} {run(both)}") == "bot\nbot\n"
    db(rf"printf '%s\n' {variables} > libpq.env; hexrd run --as acme/libpq --import libpq.env -- true")
    assert db(run(both, flags="--as acme/libpq")) == "bot\nbot\n"
    assert db("hexrd run --as acme/libpq -- printenv PGCHANNELBINDING") == "require\n"


@pytest.mark.parametrize(("variables", "mode"), [("", "require"), ('PGSSLROOTCERT="$DATA/server.crt"', "verify-ca")])
def test_direct_connections_keep_their_cas(db: Database, variables: str, mode: str) -> None:
    direct = WHO.replace("$DATABASE_URL", f"postgresql://trusted@127.0.0.1:$PORT/app?sslmode={mode}")
    brokered = WHO.replace("_URL", f"_URL&sslmode={mode}")
    assert db(f"{variables} {run(f'{direct}; {brokered}')}") == "trusted\nbot\n"


def test_options_are_audited_and_outlast_a_new_password(db: Database) -> None:
    db.put("db/pooled", POOLED + OPTIONS, "wrong")
    assert "authentication failed" in db(run(WHO, "db/pooled"), 2)
    assert "(own CA) (SCRAM not required)" in db(f"echo {PASSWORD} | {PROVISIONER} put db/pooled --tenant acme")
    assert db(run(WHO, "db/pooled")) == "pooled\n"
    digest = hashlib.sha256((db.directory / "ca.pem").read_bytes()).hexdigest()[:32]
    assert f"/app?ca={digest}&password_auth" in str(db.uses("db/pooled")[-1])


@pytest.mark.parametrize("role", ["clear", "hashed", "bot"])
def test_password_option_allows_each_method(db: Database, role: str) -> None:
    db.put("db/method", TARGET.replace("bot", role) + "?require_auth=password")
    assert db(run(WHO, "db/method")) == role + "\n"


@pytest.mark.parametrize(
    ("to", "message"),
    [
        (POOLED + "?require_auth=password", "unknown CA"),
        (POOLED.replace("@pool", "@pool-alias") + OPTIONS, "not for the binding's host"),
        (TARGET + OPTIONS, "not from the binding's CA"),  # although the broker trusts the server's
        (TARGET.replace("bot", "trusted") + "?require_auth=password", "neither SCRAM nor a password"),
        (TARGET + "x?require_auth=password", "login: its log has the cause, SQLSTATE 3D000 "),
    ],
)
def test_options_keep_the_guards(db: Database, to: str, message: str) -> None:
    db.put("db/guarded", to)
    assert message in db(run(WHO, "db/guarded"), 2)


@pytest.mark.parametrize(("agent", "mode"), [("pool", ""), ("copied", "--rewrite=false")])
def test_import_follows_the_trial_logins_advice(db: Database, agent: str, mode: str) -> None:
    def importing(query: str, flags: str = "--allow-host pool.acme.test.", more: str = "", code: int = 0) -> str:
        url = f"postgresql://pooled:{PASSWORD}@pool.acme.test./app{query}"
        (db.directory / f"{agent}.env").write_text(f"DATABASE_URL={url}\n{more}")
        command = f"hexrd run --as dev/{agent} --import {agent}.env {mode} {flags} -- env"
        return db(command, code) if code else db(f"{command} 2>&1")

    program = f"hexrd run --as dev/{agent} -- sh -c '{WHO}'"
    assert re.search("is hidden, but a trial login .* add sslrootcert=FILE", importing(""))
    assert "cannot read the file of sslrootcert" in importing("?sslrootcert=none.pem")
    assert "add require_auth=password" in importing("?sslrootcert=ca.pem")

    # An agent may have edited the file. A rewritten one would lose its new options, so its import is refused.
    code, doubt = (0, "keeps its earlier") if mode else (2, "new sslrootcert or require_auth")
    output = importing(OPTIONS, flags="", code=code)
    assert "trial login" not in output
    assert ("NO_SCRAM" if mode else "could read the real key") in db(program, 2)
    (command,) = re.findall(f"{doubt}.*`(.*)`", output)
    assert "warning" not in db(f"{command} 2>&1")
    assert doubt in importing(OPTIONS.replace("ca.pem", db.env["HEXRD_UPSTREAM_CA"]), flags="", code=code)
    assert "keeps its earlier" in importing("?require_auth=password", flags="")
    assert db(program) == "pooled\n"
    assert "warning" not in importing("?require_auth=password", more="PGSSLROOTCERT=ca.pem")
    assert "warning" not in importing("?sslrootcert=ca.pem&require_auth=scram-sha-256", flags="")
    assert "NO_SCRAM" in db(program, 2)


def test_a_provisioners_import_tries_one_login(db: Database) -> None:
    url = f"postgresql://once:{PASSWORD}@db.acme.test/app"
    (db.directory / "once.env").write_text(f"A_URL={url}\nB_URL={url}\n")
    importing = f"{PROVISIONER} import --hide once.env --agent acme/once --allow-host db.acme.test 2>&1"
    assert "trial login" not in db(f"{importing} --dry-run")
    assert db(f"PGSERVICE=none {importing}").count("password authentication failed") == 2
    assert db.log("postgres").count('authentication failed for user "once"') == 1


def test_advice_for_keywords_and_neon(db: Database) -> None:
    (db.directory / "dsn.env").write_text(f'DSN="host=db.acme.test user=bot password={PASSWORD}"\n')
    output = db("hexrd run --as dev/dsn --import dsn.env -- true 2>&1")
    (command,) = re.findall("DSN +write it as postgresql://.*, then: (.*)", output)
    (db.directory / "dsn.env").write_text(f"DSN=postgresql://bot:{PASSWORD}@db.acme.test/app\n")
    assert TARGET in db(f"{command} 2>&1")
    neon = "--broker postgres --to postgresql://bot@ep-1.aws.neon.tech/app"  # a put connects to no database
    assert "@neondatabase/serverless" in db(f"echo x | {PROVISIONER} put db/neon --agent acme/neon {neon} 2>&1")


def test_a_put_warns_of_a_ca_that_it_cannot_use(db: Database) -> None:
    put = (
        f"printf password | {PROVISIONER} put db --agent acme/noca --broker postgres --to postgresql://bot@db.acme.test/app"
    )
    for file, why in {"none.pem": "no such file", "$DATA/server.key": "no PEM certificate"}.items():
        output = db(f"{put}?sslrootcert={file} 2>&1")
        assert why in output
        assert "(own CA)" not in output
