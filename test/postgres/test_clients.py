"""Unchanged clients work through the broker, however the program is started."""

import re
from urllib.parse import quote

import pytest
from database import PASSWORD, PROVISIONER, TARGET, WHO, Database, run
from shell import free_ports, until


def test_each_connection_has_one_audit_row(db: Database) -> None:
    db.put("db/audited", scope="--agent acme/bot")
    output = db(run(f"env; {WHO} -c 'select 42'", "db/audited", "--as acme/bot --proxy"))
    assert re.search(r"DATABASE_URL=postgresql://bot:\w+\.hexr~db~audited@127.0.0.1:\d+/app\?sslmode=disable\n", output)
    assert output.endswith("bot\n42\n")
    assert "UNBOUND" in db(run('psql "$DATABASE_URL&dbname=postgres"', "db/audited"), 2)
    assert "BROKERED" in db(run("hexrd get db/audited"), 4)
    granted, unbound = db.uses("db/audited")
    assert (granted["outcome"], unbound["outcome"]) == ("granted", "unbound")
    assert "db.acme.test:5432/app" in str(granted)


def test_psql(db: Database) -> None:
    copy = "-c 'create temp table t (n int)' -c 'copy t from stdin' -c 'copy (select sum(n) from t) to stdout'"
    assert db(run(f'seq 1000 | psql "$DATABASE_URL&sslmode=prefer&max_protocol_version=3.2" -q {copy}')) == "500500\n"
    db.start("psql", run('echo $$ > psql.pid; exec psql "$DATABASE_URL" -c "select pg_sleep(600)"'))
    until("the query", lambda: db.sleeping() == 1)
    db("kill -INT $(cat psql.pid)")
    db.expect("psql", "canceling statement due to user request")


@pytest.mark.parametrize(
    ("scheme", "driver"),
    [
        ("postgresql", "psycopg"),
        ("postgres", "asyncpg"),
        ("postgresql", "sqlalchemy"),
        ("postgresql+psycopg2", "sqlalchemy"),
        ("postgresql+asyncpg", "async_sqlalchemy"),
    ],
)
def test_python(db: Database, scheme: str, driver: str) -> None:
    db.put("db/python", TARGET.replace("postgresql", scheme))
    assert db(run(f'python "$HERE/drivers.py" {driver}', "db/python")) == "bot ok\n"


def test_node(db: Database) -> None:
    assert db(run('node "$HERE/driver.cjs"')) == "bot ok\n"


def test_several_roles(db: Database) -> None:
    for role, user in {"writer": "bot", "checker": "reader"}.items():
        db.put("db/own", TARGET.replace("bot", user), scope=f"--scope spiffe://hexr.cloud/agent/acme/crew/{role}")
    crew = "--as acme/crew/writer,acme/crew/checker"
    assert db(run('python "$HERE/roles.py"', "db/own", crew)) == "bot reader\n"
    assert [row["caller"].split("/")[-1] for row in db.uses("db/own")] == ["writer", "checker"]
    assert "NO_ROLE" in db(run('psql "$(echo "$DATABASE_URL" | sed s/~app/~own/)"', flags=crew), 2)
    assert db(run(WHO, flags=crew)) == "bot\n"


def test_sidecar(db: Database) -> None:
    http, port = free_ports(2)
    broker = f"hexrd dev exec /hexr/broker/acme/pod,acme/pod/main -- hexrd broker --listen 127.0.0.1:{http}"
    assert "requires --agent" in db(f"{broker} --listen-postgres 127.0.0.1:{port}", 2)
    assert "loopback" in db(f"{broker} --agent acme/pod/main --listen-postgres :{port}", 2)
    db.start("sidecar", f"{broker} --agent acme/pod/main --listen-postgres 127.0.0.1:{port}")
    url = f"postgresql://bot:hexr~db~app@127.0.0.1:{port}/app"
    try:
        db.wait_for(f"hexrd broker --check --listen 127.0.0.1:{http}")
        assert db(f'DATABASE_URL={url} node "$HERE/driver.cjs"') == "bot ok\n"
        db.start("pod", f"PGSSLMODE=require psql {url} -c 'select pg_sleep(600)'")
        until("the query", lambda: db.sleeping() == 1)
    finally:
        db.running["sidecar"].terminate()
    until("the query's end", lambda: not db.admin("select count(*) from pg_stat_activity where usename = 'bot'"))


def test_import_prints_the_command_that_hides_a_url(db: Database) -> None:
    def write(password: str, host: str = "db.acme.test") -> None:
        query = "sslmode=require&channel_binding=require&options=-c%20search_path%3Dshop"
        url = f"postgres://shop:{quote(password, safe='')}@{host}/app?{query}"
        (db.directory / "my shop.env").write_text(f"DATABASE_URL={url}\n")

    importing = "hexrd run --as dev/shop --import 'my shop.env' -- true"
    program = f"hexrd run --as dev/shop -- sh -c 'env; {WHO} -c \"show search_path\"'"
    db.admin(f"create role shop login password '{PASSWORD}'")
    write(PASSWORD)
    (command,) = re.findall(r"DATABASE_URL +(hexrd .*)", db(f"{importing} 2>&1"))
    assert "postgresql://shop@db.acme.test/app" in db(f"{command} 2>&1")
    assert db(program).endswith("shop\nshop\n")
    assert "BROKERED" in db("hexrd run --as dev/shop -- hexrd get DATABASE_URL --version 1", 4)
    assert "1 unchanged" in db(f"{importing} 2>&1")

    db.admin("alter role shop password 'p@ss/wörd #2'")
    write("p@ss/wörd #2")
    db("echo \"DB_PASSWORD='p@ss/wörd #2'\" >> 'my shop.env'")
    assert "DB_PASSWORD holds the same key" in db(importing, 2)
    write("p@ss/wörd #2")
    db(importing)
    write(PASSWORD, "alias.acme.test")
    assert "--allow-host alias.acme.test" in db(importing, 2)
    write(PASSWORD, "localhost")
    assert "--broker none" in db(importing, 2)
    db("echo '# set by hexrd: DATABASE_URL=hexr~DATABASE_URL' > 'my shop.env'")
    assert db(program).endswith("shop\nshop\n")


def test_a_later_put_keeps_both_databases(db: Database) -> None:
    db.put("db/two", value="old", scope=f"--tenant acme --to {TARGET.replace('/app', '/postgres')}")
    db(f"echo {PASSWORD} | {PROVISIONER} put db/two --tenant acme")
    name = "-c 'select current_database()'"
    assert db(run(f"psql \"$DATABASE_URL\" -Atq {name} -c '\\c postgres' {name}", "db/two")) == "app\npostgres\n"
