"""The broker's guards hold, and each failure names its cause and the next step."""

import re
import time

import psycopg
import pytest
from database import OPERATOR, PASSWORD, PROVISIONER, TARGET, WHO, Database, run
from shell import until


@pytest.mark.parametrize(
    ("to", "value", "message"),
    [
        ("bot@db.acme.test/app", PASSWORD + "x", "password authentication failed.*hexrd put"),
        ("bot@db.acme.test/none", PASSWORD, 'database "none" does not exist'),
        ("bot@db.acme.test/app", f"postgres://bot:{PASSWORD}@alias.acme.test/app", "the secret is a URL.*--to"),
        ("rejected@db.acme.test/app", PASSWORD, "pg_hba.conf admits"),
        ("clear@db.acme.test/app", PASSWORD, "use scram-sha-256.*NO_SCRAM"),
        ("hashed@db.acme.test/app", PASSWORD, "NO_SCRAM"),
        ("trusted@db.acme.test/app", PASSWORD, "NO_SCRAM"),
        ("bot@alias.acme.test/app", PASSWORD, "not for the binding's host"),
        ("bot@down.acme.test/app", PASSWORD, "cannot connect.*UPSTREAM"),
    ],
)
def test_failed_login(db: Database, to: str, value: str, message: str) -> None:
    db.put("db/bad", "postgresql://" + to, value)
    assert re.search("FATAL: +hexrd broker: .*" + message, db(run(WHO, "db/bad"), 2))


def test_server_without_tls(db: Database) -> None:
    def set_tls(value: str) -> None:
        db.admin(f"alter system set ssl = {value}")
        db.admin("select pg_reload_conf()")
        until("the reload", lambda: db.admin("show ssl") == value)

    set_tls("off")
    try:
        assert "set ssl = on" in db(run(WHO), 2)
    finally:
        set_tls("on")


def test_laptop_follows_the_advice_for_a_private_address_and_ca(db: Database) -> None:
    laptop = Database(db.directory / "laptop")
    laptop.directory.mkdir()
    laptop.env["HEXRD_CONNECT_TO"] = db.env["HEXRD_CONNECT_TO"]
    laptop(f"echo DATABASE_URL=postgresql://bot:{PASSWORD}@db.acme.test/app > .env")
    try:
        laptop("hexrd run --import .env --allow-host db.acme.test -- true")
        for name in ("HEXRD_PRIVATE", "HEXRD_UPSTREAM_CA"):
            assert f"`hexrd dev stop` and export {name}=" in laptop(f"hexrd run -- sh -c '{WHO}'", 2)
            laptop("hexrd dev stop")
            laptop.env[name] = db.env[name]
        assert laptop(f"hexrd run -- sh -c '{WHO}'") == "bot\n"
    finally:
        laptop("hexrd dev stop")


def test_put_refuses_mistakes(db: Database) -> None:
    for flags, message in {
        "": "name the database",
        "--to https://db.acme.test": "postgresql://ROLE@HOST",
        f"--to postgresql://bot:{PASSWORD}@db.acme.test/app": "leave the password out",
        f"--to {TARGET} --methods GET": "is for HTTP",
        f"--to {TARGET} --to {TARGET}": "separate secrets",
    }.items():
        assert message in db(f"echo x | {PROVISIONER} put db/mistake --tenant acme --broker postgres {flags}", 2)


def test_startup_parameters_give_no_more_rights(db: Database) -> None:
    assert db(run(WHO.replace("_URL", "_URL&user=postgres"))) == "bot\n"
    for parameter, message in {
        "replication=database": "REPLICATION",
        "options=-crole%3Dpostgres": "permission denied to set role",
        "password=hexr~db~app": "WRONG_KEY",
        "password=guess.hexr~db~app": "WRONG_KEY",
    }.items():
        assert message in db(run(f'psql "$DATABASE_URL&{parameter}"'), 2)


def test_other_secrets_and_protocols(db: Database) -> None:
    db(f"echo {PASSWORD} | {PROVISIONER} put db/http --tenant acme --broker custom --to https://db.acme.test:5432")
    other = 'psql "$(echo "$DATABASE_URL" | sed s/~app/~http/)"'
    assert "UNBOUND" in db(run(other), 2)
    only = "--as acme/bot --only DATABASE_URL"
    assert db(run(WHO, flags=only)) == "bot\n"
    assert "OTHER_SECRET" in db(run(other, flags=only), 2)
    curl = "curl -sS --oauth2-bearer hexr~db~app https://db.acme.test:5432/app"
    assert "UNBOUND" in db(run(curl, flags="--as acme/bot --proxy"))


def open_front(db: Database, agent: str, roles: str = "") -> str:
    """Leaves a program running, and returns its URL."""
    db.start(agent, run('echo "$DATABASE_URL ready"; read line', flags=f"--as acme/{agent}{roles}"))
    db.expect(agent, " ready\n")
    return db.log(agent).split()[-2]


def test_a_block_ends_queries_on_the_server(db: Database) -> None:
    url, innocent = open_front(db, "rogue"), psycopg.connect(open_front(db, "innocent"))
    idle, gone, pipelined, stalled = (psycopg.connect(url + "&application_name=rogue") for _ in range(4))
    db.start("blocked", f"psql '{url}&application_name=rogue' -c 'select pg_sleep(600)'")
    gone.pgconn.send_query(b"select pg_sleep(600)")
    gone.close()
    stalled.pgconn.send_query(b"select repeat('x', 100000), generate_series(1, 1000000)")
    pipelined.pgconn.enter_pipeline_mode()
    for _ in range(10):
        pipelined.pgconn.send_query_params(b"select pg_sleep(600)", None)
        pipelined.pgconn.pipeline_sync()
    until("the queries", lambda: db.sleeping() == 3)

    db(f"{OPERATOR} block agent/acme/rogue")
    start = time.monotonic()
    until("their end", lambda: not db.admin("select count(*) from pg_stat_activity where application_name = 'rogue'"))
    print(f"the server's sessions closed {time.monotonic() - start:.1f} s after the block")
    db.expect("blocked", "BLOCKED")
    with pytest.raises(psycopg.OperationalError):
        idle.execute("select 1")
    assert "BLOCKED" in db(f"psql '{url}'", 2)
    assert innocent.execute("select 1").fetchone() == (1,)
    for conn in (innocent, idle, pipelined, stalled):
        conn.close()


def test_a_session_outlives_a_put_but_not_an_expiry(db: Database) -> None:
    db.put("db/app", scope="--agent acme/brief")
    with psycopg.connect(open_front(db, "brief"), autocommit=True) as conn:
        db.put("db/app", scope="--agent acme/brief")
        conn.execute("select pg_sleep(6)")  # longer than the time between the broker's checks
        db.put("db/app", scope="--agent acme/brief --expires 1s")
        with pytest.raises(psycopg.OperationalError, match="SECRET_GONE"):
            conn.execute("select pg_sleep(60)")
    until("the query's end", lambda: db.sleeping() == 0)


def test_roles_keep_their_shared_login(db: Database) -> None:
    url = open_front(db, "late", "/main,acme/late/writer")
    db.put("db/app", TARGET.replace("bot", "reader"), scope="--scope spiffe://hexr.cloud/agent/acme/late/main")
    with psycopg.connect(url) as conn:
        assert conn.execute("select current_user").fetchone() == ("bot",)


def test_a_session_counts_once(db: Database) -> None:
    db.put("db/app", scope="--agent acme/capped")
    url, month = open_front(db, "capped"), time.gmtime().tm_mon
    db(f"{PROVISIONER} limit db/app --requests 2/month --agent acme/capped")
    with psycopg.connect(url) as first:
        for _ in range(3):
            first.execute("select 1")
        psycopg.connect(url).close()
        third = db(f"psql '{url}' -c 'select 1' 2>&1 || true")
        assert "LIMIT_REACHED" in third or time.gmtime().tm_mon != month
        assert first.execute("select 1").fetchone() == (1,)


def test_a_session_outlives_the_leader(db: Database) -> None:
    with psycopg.connect(open_front(db, "steady")) as conn:
        db("hexrd dev kill leader")
        assert db(run(WHO)) == "bot\n"
        assert conn.execute("select 1").fetchone() == (1,)


def test_a_transaction_outlives_the_brokers_sigterm(db: Database) -> None:
    url, find_broker = open_front(db, "patient"), f"pgrep -P {db.running['cluster'].pid} -f ' broker --listen'"
    with psycopg.connect(url) as conn:
        conn.execute("create table restarted as select 1")
        old = " ".join(db(find_broker).split())  # other tests have started further brokers
        db(f"kill -TERM {old}")
        db.wait_for("grep -r --include '*.log' 'broker stops' .")
        assert db(f"psql '{url}' -Atc 'select 2'") == "2\n"
    for pid in old.split():
        db.wait_for(f"! kill -0 {pid}")
    assert db(f"psql '{url}' -Atc 'table restarted'") == "1\n"  # the front has the dev cluster start the next broker
