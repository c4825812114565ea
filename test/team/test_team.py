"""A CI job uses a team's keys through a broker on the network, as docs/login.md describes it."""

import json
import shutil
from collections.abc import Iterator

import pytest
from company import BROKER, KEYS, keys_on_runner, on_runner, postgres, put, runner_processes, start_broker
from shell import LIMIT, Shell, until

USAGE = 2
MODELS = """sh -c 'curl -sS -H "Authorization: Bearer $OPENAI_API_KEY" https://api.openai.com/v1/models'"""
LISTED = '{"data":[]}'


def test_job_never_holds_a_key(sh: Shell) -> None:
    put(sh, "DD_API_KEY", "custom --to https://api.datadoghq.com --header 'DD-API-KEY: {}'")
    put(sh, "DD_APP_KEY", "custom --to https://api.datadoghq.com --header 'DD-APPLICATION-KEY: {}'")
    (sh.directory / "runner/.env.example").write_text("OPENAI_API_KEY=\nDD_API_KEY=\nDD_APP_KEY=\n")
    sh.start("job", on_runner(sh, 'exec hexrd run --env-names .env.example -- "$PYTHON" "$HERE/job.py"'))
    sh.expect("job", "done")
    stars = {name: "*" * len(key) for name, key in KEYS.items()}
    assert f"openai: your key is {stars['OPENAI_API_KEY']}\n" in sh.log("job")
    assert f"datadog: your keys are {stars['DD_API_KEY']} {stars['DD_APP_KEY']}\n" in sh.log("job")
    assert {"hexrd", "python"} <= {(process / "comm").read_text().strip() for process in runner_processes(sh)}
    assert keys_on_runner(sh) == set()
    with sh.running.pop("job") as job:
        job.communicate(timeout=LIMIT)
    assert job.returncode == 0

    rows = [json.loads(row) for row in sh("hexrd $AUDIT audit query --output json").splitlines()]
    assert sorted(row["path"] for row in rows if row["operation"] == "use") == ["DD_API_KEY", "DD_APP_KEY", "OPENAI_API_KEY"]
    assert not [row for row in rows if row["operation"] == "get"]


def test_search_finds_a_readable_key(sh: Shell) -> None:
    sh(f"printf %s {KEYS['DATABASE_URL']} | hexrd $OPS put readable --agent acme/shop --broker none")
    sh.start("readable", on_runner(sh, "exec hexrd run --env KEY=readable -- sh -c 'echo done; exec cat'"))
    sh.expect("readable", "done")
    assert keys_on_runner(sh) == {"DATABASE_URL"}
    with sh.running.pop("readable") as job:
        job.communicate(timeout=LIMIT)


def test_proxy_only_is_the_default(sh: Shell) -> None:
    show = "-- sh -c 'echo ${HTTPS_PROXY:+proxy} ${OPENAI_BASE_URL:+base}'"
    assert sh(on_runner(sh, f"hexrd run {show}")) == "proxy\n"
    assert sh(on_runner(sh, f"hexrd run --proxy {show}")) == "proxy base\n"
    assert sh(on_runner(sh, f"hexrd run --proxy=false {show}")) == "base\n"
    assert "Add --proxy" in sh(on_runner(sh, "hexrd run -- env ruby"), code=USAGE)


def test_address_comes_from_the_flag_the_context_or_the_variable(sh: Shell) -> None:
    wrong = "tls://other.acme.test:7444"
    sh(on_runner(sh, f"hexrd context add prod --addr $HEXR_ADDR --bundle ca.pem --broker {BROKER}"))
    assert sh(on_runner(sh, f"HEXR_BROKER={wrong} hexrd --context prod run -- {MODELS}")) == LISTED
    assert sh(on_runner(sh, f"HEXR_BROKER={wrong} hexrd --context prod run -- hexrd run -- {MODELS}")) == LISTED
    assert "WRONG_BROKER" in sh(on_runner(sh, f"hexrd --context prod run --broker {wrong} -- {MODELS}"))
    assert "tls://HOST:PORT" in sh(on_runner(sh, "hexrd context add prod --broker ./broker.sock"), code=USAGE)
    assert "tls://HOST:PORT" in sh(on_runner(sh, "hexrd login prod --broker broker.acme.test"), code=USAGE)
    assert json.loads(sh(on_runner(sh, "hexrd context list -o json")))["broker"] == BROKER


def test_repository_cannot_choose_the_broker(sh: Shell) -> None:
    files = f"mkdir repo; cd repo; echo HEXR_BROKER={BROKER} | tee .env .env.example > .env.local; unset HEXR_BROKER"
    done = sh.attempt(
        on_runner(sh, f"{files}; hexrd run --load --env-names .env.example -- printenv HEXR_BROKER HTTPS_PROXY")
    )
    assert (done.stdout, "can't use hidden keys" in done.stderr) == ("", True), done.stderr


def test_only_the_named_broker_is_accepted(sh: Shell) -> None:
    start_broker(sh, "sidecar", "$SIDECAR", "--listen-tls :7445")
    run = "hexrd run --broker tls://broker.acme.test:7445"
    done = sh.attempt(on_runner(sh, f"{run} -- {MODELS}"))
    assert "WRONG_BROKER" in done.stdout
    assert "is not the broker spiffe://test.example/hexr/broker/acme/broker.acme.test" in done.stderr
    assert sh(on_runner(sh, f"{run} --broker-id spiffe://test.example/hexr/broker/acme/shop -- {MODELS}")) == LISTED
    sh.kill("sidecar")


def test_mistakes_are_refused(sh: Shell) -> None:
    for address in ("broker.acme.test:7444", "https://broker.acme.test:7444", "tls://broker.acme.test", f"{BROKER}/x"):
        assert "tls://HOST:PORT" in sh(on_runner(sh, f"hexrd run --broker {address} -- true"), code=USAGE)
    assert "--broker-id" in sh(on_runner(sh, "hexrd run --broker 'tls://[::1]:7444' -- true"), code=USAGE)
    assert "certificate files or SPIRE" in sh(on_runner(sh, "hexrd broker --listen-tls :7446"), code=USAGE)
    assert "remove --listen" in sh("hexrd $BROKER broker --listen-tls :7446 --listen ./b.sock", code=USAGE)
    assert "Remove --agent" in sh("hexrd $BROKER broker --listen-tls :7446 --agent acme/shop/main", code=USAGE)
    assert "[host]:port" in sh("hexrd $BROKER broker --listen-tls 7446", code=USAGE)
    assert "--listen-tls" in sh("hexrd $BROKER broker --listen :7446", code=USAGE)


def test_restart_and_renewal_fail_no_request(sh: Shell) -> None:
    sh.start("requests", on_runner(sh, f"exec hexrd run -- xargs -I{{}} {MODELS}"))
    sh.expect("requests", LISTED, send="first")
    sh("hexrd cert issue /hexr/broker/acme/broker.acme.test --name renewed && cp renewed/*.pem broker/")
    with sh.running.pop("broker") as old:
        old.terminate()
    assert old.returncode == 0
    print("while it is down", file=sh.running["requests"].stdin, flush=True)
    start_broker(sh, "broker", "$BROKER", "--listen-tls :7444")
    with sh.running.pop("requests") as job:
        job.communicate(timeout=LIMIT)
    assert sh.log("requests").count(LISTED) == 2, sh.log("requests")


def test_roles_with_a_workload_api(sh: Shell) -> None:
    """The dev cluster plays SPIRE, for the broker and for an agent with two roles."""
    local = "env -u HEXR_ADDR -u HEXR_CA_FILE"
    sh.start("dev", f"{local} hexrd dev")
    sh.expect("dev", "It runs")
    provisioner = f"{local} hexrd dev exec /hexr/provisioner/dev/ann -- hexrd"
    sh(f"printf %s {KEYS['OPENAI_API_KEY']} | {provisioner} put OPENAI_API_KEY --agent dev/shop --broker openai")
    sh.start("laptop", f"{local} hexrd dev exec /hexr/broker/dev/localhost -- hexrd broker --listen-tls :7447 $UPSTREAM")
    sh.wait_for("hexrd broker --check --listen-tls :7447")
    run = f"{local} hexrd run --as dev/shop/main,dev/shop/writer"
    assert sh(f"{run} --broker tls://localhost:7447 -- {MODELS}") == LISTED
    assert "not from this cluster's CA" in sh(f"{run} --broker tls://localhost:7444 -- {MODELS}")
    if shutil.which("bwrap"):
        assert "sandbox works only" in sh(
            f"cd runner/tmp && {run} --sandbox --broker tls://localhost:7447 -- true", code=USAGE
        )
    sh.kill("laptop")
    sh(f"{local} hexrd dev stop")


@pytest.fixture
def database(sh: Shell) -> Iterator[str]:
    with postgres(sh) as administer:
        yield administer


def test_query_can_be_cancelled(sh: Shell, database: str) -> None:
    sh(f"{database} \"create role shop login password '{KEYS['DATABASE_URL']}'\"")
    put(sh, "DATABASE_URL", "postgres --to postgresql://shop@db.acme.test/postgres")
    query = """sh -c 'exec psql "$URL" -c "select pg_sleep(600)"'"""
    sh.start("query", on_runner(sh, f"exec hexrd run --env URL=DATABASE_URL -- {query}"))
    sleeping = f"{database} \"select count(*) from pg_stat_activity where wait_event = 'PgSleep'\""
    until("the query", lambda: sh(sleeping) == "1\n" or sh.running["query"].poll() is not None)
    assert keys_on_runner(sh) == set()
    [psql] = [process.name for process in runner_processes(sh) if (process / "comm").read_text() == "psql\n"]
    sh(f"kill -INT {psql}")
    sh.expect("query", "canceling statement due to user request")
    sh.kill("query")
