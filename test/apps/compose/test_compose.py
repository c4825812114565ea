"""Unchanged Compose projects use hidden keys."""

import json
import re
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from application import ROOTS
from engine import DATABASE_URL, PASSWORD, PROJECT, Engine, docker_shell
from services import HOSTS, KEYS, PAGE, Services
from shell import Shell

IMPORT = "hexrd run --import .env --allow-host db.example.com -- true"
IMPORT_WITH_BASE_URLS = IMPORT.replace("run", "run --proxy")
ANSWER = "OpenAI knows: fact-page fact-postgres fact-serper fact-tavily"
STRIPE = "requests.get('https://api.stripe.com/v1/products', auth=(os.environ['STRIPE_SECRET_KEY'], '')).text"
SERPER = "requests.post('https://google.serper.dev/search', headers={'X-API-KEY': os.environ['SERPER_API_KEY']}).text"


@pytest.fixture(scope="session")
def engine(services: Services, tmp_path_factory: pytest.TempPathFactory) -> Engine:
    """Its processes exit with the PID namespace."""
    engine = Engine(tmp_path_factory.mktemp("engine"))
    engine.start_postgres()
    engine.start()
    engine.import_image()
    return engine


@pytest.fixture
def sh(engine: Engine, tmp_path: Path) -> Iterator[Shell]:
    sh = docker_shell(shutil.copytree(PROJECT, tmp_path / "tides"), tmp_path)
    keys = "".join(f"{name}={KEYS[name]}\n" for name in ("OPENAI_API_KEY", "SERPER_API_KEY", "TAVILY_API_KEY"))
    (sh.directory / ".env").write_text(f"{keys}DATABASE_URL={DATABASE_URL}\nMODEL=small\n")
    # Containers have no DNS here, and the services' CA is not a public one.
    hosts = [f"{host}:11.0.0.1" for host in [*HOSTS, "db.example.com"]]
    roots = [f"{ROOTS}:{file}:ro" for file in ("/packages/certifi/cacert.pem", "/usr/lib/ssl/cert.pem")]
    file = sh.directory / "compose.yaml"
    file.write_text(file.read_text().replace("    ports:", f"    extra_hosts: {hosts}\n    volumes: {roots}\n    ports:"))
    yield sh
    print(sh.attempt("docker compose logs --tail 40").stdout)
    sh.attempt("docker rm -f $(docker ps -aq); docker network prune -f; hexrd dev stop")


def ask(sh: Shell) -> str:
    sh.wait_for("curl -X OPTIONS localhost:8000 && docker compose exec notes " + python("requests.get('http://notes:8001')"))
    return sh("curl -sS localhost:8000")


def python(expression: str) -> str:
    return f'python3 -c "import os, requests; print({expression})"'


def variables(sh: Shell) -> dict[str, str]:
    return dict(line.split("=", 1) for line in sh("cat $(hexrd project env --containers)").splitlines())


def write_services(sh: Shell, file: str, **services: dict[str, object]) -> None:
    complete = {name: {"image": "tides", "env_file": ".env"} | service for name, service in services.items()}
    (sh.directory / file).write_text(json.dumps({"services": complete}))


def environments(sh: Shell) -> dict[str, dict[str, str]]:
    return {
        name: s.get("environment") for name, s in json.loads(sh("docker compose config --format json"))["services"].items()
    }


@pytest.mark.parametrize("first_import", [IMPORT, IMPORT_WITH_BASE_URLS], ids=["default", "base-urls"])
def test_same_under_hexrd_and_after_a_reboot(sh: Shell, engine: Engine, services: Services, first_import: str) -> None:
    services.requests = with_dotenv = set()
    original = sh("docker compose up -d && cat compose.yaml")
    assert ask(sh) == ANSWER, "the application fails without hexrd"

    services.requests = under_hexrd = set()
    sh(first_import)
    print(said := sh("hexrd project compose 2>&1"))
    assert "wrote compose.override.yaml for agent: run `docker compose up -d`" in said
    assert "After a reboot" in said and "firewall" in said and "warning" not in said
    assert sh("docker compose up -d && cat compose.yaml") == original
    assert ask(sh) == ANSWER
    assert under_hexrd == with_dotenv

    assert sh("docker compose exec agent " + python("os.getuid()")) == "65534\n"
    secrets = " ".join(f"-e '{text}'" for text in [*KEYS.values(), PASSWORD])
    sh(f"docker inspect $(docker ps -aq) > ../containers && grep -r {secrets} . ../containers", code=1)
    password = re.split("[:@]", variables(sh)["HTTPS_PROXY"])[2]
    mounted = "/proc/$(docker inspect -f '{{.State.Pid}}' tides-agent-1)/root/.hexrd"
    sh(f"grep -r {secrets} -e {password} -e 'PRIVATE KEY' . {mounted}", code=1)
    assert "Read-only" in sh(f"touch {mounted}/new", code=1)

    containers, port = sh("docker ps -q"), variables(sh)["HTTPS_PROXY"].rpartition(":")[2]
    engine.stop()
    sh("hexrd dev stop && hexrd run -- true")  # before the bridge exists
    engine.start()
    sh.wait_for(f"curl 172.17.0.1:{port}")
    assert ask(sh) == ANSWER
    assert sh("docker compose up -d && docker ps -q") == containers

    sh(f"echo STRIPE_SECRET_KEY={KEYS['STRIPE_SECRET_KEY']} >> .env && {IMPORT}")
    sh.wait_for("docker compose config --format json | grep HEXR_HOOKS.*api.stripe.com")
    assert "fact-stripe" in sh(f"docker compose up -d && docker compose exec agent {python(STRIPE)}")

    sh("hexrd project env --containers --rotate && docker compose up -d")
    assert ask(sh) == ANSWER


def test_the_default_mode_changes_no_url(sh: Shell) -> None:
    gateway = "https://gateway.example.com/anthropic"
    sh(f"echo 'ANTHROPIC_API_KEY=Zq7RealGateway4Xw9Lm2Vb8Tn\nANTHROPIC_BASE_URL={gateway}' >> .env")
    sh("echo AUTH_SECRET=Zq7Readable4Xw9Lm2Vb8Tn >> .env")
    sh(IMPORT.replace("run", "run --allow-host gateway.example.com"))
    assert "warning" not in sh("hexrd project compose agent notes 2>&1 && docker compose up -d")
    assert ask(sh) == ANSWER

    on_host = dict(line.split("=", 1) for line in sh('set -a; . "$(hexrd project env)"; env').splitlines())
    for env in (on_host, variables(sh), *environments(sh).values()):
        assert "hexr~" in env["ANTHROPIC_API_KEY"] and env["ANTHROPIC_BASE_URL"] == gateway
        assert not {"OPENAI_BASE_URL", "OPENAI_API_BASE", "ANTHROPIC_API_URL"} & set(env)
    assert "AUTH_SECRET" in on_host, "the project has no loader"
    with_loader = sh("cat $(hexrd run --import .env --load=false -- true && hexrd project env)")
    assert "AUTH_SECRET" not in with_loader, "it would win over the program's .env.test"
    assert "OPENAI_BASE_URL" in sh("cat $(hexrd run --import .env --proxy -- true && hexrd project env)")


def test_a_later_env_file_wins(sh: Shell) -> None:
    ollama, database = "http://ollama:11434/v1", "postgres://ann:hunter2@db/test"
    lines = f"DATABASE_URL={database} OPENAI_BASE_URL={ollama} SERPER_API_KEY= HTTPS_PROXY=http://own SSL_CERT_FILE=/own"
    sh(f"printf '%s\\n' {lines} > .env.test && echo OPENAI_API_KEY=own > .env.key")
    write_services(
        sh,
        "compose.yaml",
        later={"env_file": [".env", ".env.${STAGE:-test}", {"path": ".env.missing", "required": False}]},
        earlier={"env_file": [".env.test", ".env"]},
        alone={"env_file": ".env.test"},
        inline={"environment": {"OPENAI_API_BASE": ollama}},
        key={"env_file": [".env", ".env.key"]},
    )
    said = sh(f"{IMPORT_WITH_BASE_URLS} && hexrd project compose later earlier alone inline key 2>&1")
    assert '"later" keeps its own DATABASE_URL, OPENAI_BASE_URL,' in said and '"earlier"' not in said
    assert '"alone" gets hexrd\'s DATABASE_URL, OPENAI_BASE_URL instead' in said
    assert "hunter2" not in said + sh("cat compose.override.yaml")

    sh("hexrd project env --containers --rotate")  # each service's files must follow
    front, got = variables(sh), environments(sh)
    read = python("*map(os.getenv, ['DATABASE_URL', 'OPENAI_BASE_URL', 'OPENAI_API_BASE'])")
    assert sh(f"docker compose run later {read}") == f"{database} {ollama} None\n"
    assert all(got["later"][name] == front[name] for name in ("SERPER_API_KEY", "HTTPS_PROXY", "SSL_CERT_FILE"))
    assert got["earlier"]["DATABASE_URL"] == front["DATABASE_URL"]
    assert got["inline"]["OPENAI_API_BASE"] == ollama and "OPENAI_BASE_URL" not in got["inline"]
    assert got["key"]["OPENAI_API_KEY"] == "own" and "OPENAI_BASE_URL" not in got["key"]


def test_a_service_with_its_own_key_gets_no_alias(sh: Shell) -> None:
    sh(f"echo STRIPE_SECRET_KEY={KEYS['STRIPE_SECRET_KEY']} > .env && echo STRIPE_SECRET_KEY=own > .env.test")
    inline = {"STRIPE_SECRET_KEY": "own"}
    write_services(sh, "compose.yaml", web={}, later={"env_file": [".env", ".env.test"]}, inline={"environment": inline})
    sh("hexrd run --import .env -- true && hexrd project compose web later inline")
    got = environments(sh)
    assert "hexr~" in got["web"]["STRIPE_API_KEY"]
    for name in ("later", "inline"):
        assert {variable: value for variable, value in got[name].items() if "STRIPE" in variable} == inline


def test_a_service_gets_no_other_agents_key(sh: Shell) -> None:
    sh("echo STRIPE_SECRET_KEY=sk_live_Zq7Other4Xw9Lm2Vb8Tn > .env")
    sh(f"echo STRIPE_SECRET_KEY={KEYS['STRIPE_SECRET_KEY']} > .env.test")
    write_services(sh, "compose.yaml", web={}, tests={"env_file": [".env", ".env.test"]})
    sh("hexrd run --import .env -- true")
    sh("hexrd run --as dev/test --import .env.test -- true")
    said = sh("! hexrd project compose 2>&1")
    [advice] = re.findall('"tests" loads .env.test, but would get the hidden keys of dev/tides.*`(.*)`', said)
    sh("hexrd project compose web")
    sh(advice)
    assert "fact-stripe" in sh(f"docker compose run tests {python(STRIPE)}")


def test_no_proxy_exempts_no_keys_host(sh: Shell) -> None:
    """The name dev is to google.serper.dev what app is to linear.app."""
    write_services(
        sh,
        "compose.yaml",
        dev={"command": "python3 -m http.server 8001", "expose": [8001], "stop_signal": "SIGKILL"},
        agent={
            "environment": {"HEXR_HOOKS": "off", "http_proxy": "http://127.0.0.1:1"},
            "extra_hosts": ["printer.test:11.0.0.1", "google.serper.dev:11.0.0.1", "api.stripe.com:11.0.0.1"],
        },
    )
    assert 'NO_PROXY lacks "dev"' in sh(f"{IMPORT} && hexrd project compose 2>&1 && docker compose up -d dev")
    run = "docker compose run agent "
    assert "fact-serper" in sh(run + python(SERPER))
    sh.wait_for(run + python("requests.get('http://dev:8001').raise_for_status()"))
    printer = "requests.get('https://printer.test', headers={'Host': 'news.example.com'}, verify=False).text"
    assert "fact-page" in sh(run + python(printer))

    sh(f"echo STRIPE_SECRET_KEY={KEYS['STRIPE_SECRET_KEY']} >> .env && {IMPORT} && hexrd project env --containers")
    assert "fact-stripe" in sh(run + python(STRIPE))


def test_a_dropped_password_and_a_kept_key_are_reported(sh: Shell) -> None:
    write_services(sh, "compose.yaml", agent={})
    sh(f"{IMPORT} && hexrd project compose")
    assert "fact-serper" in sh(f"docker compose run -e SERPER_API_KEY={KEYS['SERPER_API_KEY']} agent {python(SERPER)}")
    assert "google.serper.dev got a credential that is not a placeholder" in sh("hexrd project compose 2>&1")

    get = python("requests.get('https://11.0.0.1', headers={'Host': 'news.example.com'}, verify=False).text")
    without_password = f"docker compose run -e https_proxy=http://{variables(sh)['HTTPS_PROXY'].split('@')[1]} agent {get}"
    assert "407" in sh(without_password, code=1)
    sh.wait_for("hexrd project compose 2>&1 | grep '11.0.0.1 failed (407).*no_proxy'")
    write_services(sh, "compose.yaml", agent={"environment": {"no_proxy": "11.0.0.1"}})
    assert "fact-page" in sh(f"hexrd project compose && {without_password}")


def test_the_bridge_is_not_trusted(sh: Shell) -> None:
    sh("hexrd run --import .env --proxy --rewrite=false -- true")  # OpenAI's key gets no lead of its own
    env = variables(sh)
    proxy, curl = env["HTTPS_PROXY"], "curl -sS --resolve host.docker.internal:$PORT:172.17.0.1"
    sh.env["PORT"] = port = proxy.rpartition(":")[2]
    assert sh("ss -Hltn sport = $PORT").split()[3::5] == [f"172.17.0.1:{port}"]

    assert "fact-page" in sh(f"{curl} -x {proxy} {PAGE}")
    assert "407" in sh(f"{curl} -x 172.17.0.1:$PORT {PAGE}", code=56)
    for host in ("localhost", "127.0.0.1", "0.0.0.0", "[::ffff:127.0.0.1]"):  # the stand-ins listen there too
        assert "403" in sh(f"{curl} -x {proxy} 'https://{host}'", code=56)

    chat = f"""{curl} {env["OPENAI_BASE_URL"]}/chat/completions -d '{{"model": "m", "messages": []}}' --oauth2-bearer"""
    assert "OpenAI knows" in sh(f"{chat} {env['OPENAI_API_KEY']}")
    assert "NO_LEAD" in sh(f"{chat} hexr~OPENAI_API_KEY")
    assert "NO_LEAD" in sh("hexrd project env --containers 2>&1")

    sh("hexrd project compose agent --rotate")
    sh(f"{curl} -x {proxy} {PAGE}", code=7)
    proxy = variables(sh)["HTTPS_PROXY"].replace("host.docker.internal", "172.17.0.1")
    assert "407" in sh(f"curl -sS -x {env['HTTPS_PROXY'].split('@')[0]}@{proxy.split('@')[1]} {PAGE}", code=56)
    assert "lost their proxy" in sh("hexrd project forget 2>&1")
    sh(f"curl -x {proxy} {PAGE}", code=7)


def test_docker_run_verifies_the_front(sh: Shell) -> None:
    sh(IMPORT_WITH_BASE_URLS)
    [run] = re.findall("`(docker run .*) IMAGE`", sh("hexrd project env --containers 2>&1"))
    assert "fact-serper" in sh(f"{run} tides {python(SERPER)}")
    assert "401" in sh(f"{run} tides " + python("requests.get(os.environ['OPENAI_BASE_URL'].replace('http', 'https'))"))
    connect = "asyncpg.connect(os.environ['DATABASE_URL'], ssl=ssl.create_default_context())"
    sh(f'{run} tides python3 -c "import asyncio, asyncpg, os, ssl; asyncio.run({connect})"')


def test_docker_run_names_what_its_file_cannot_hold(sh: Shell) -> None:
    sh(r"""printf '%s\n' OPENAI_BASE_URL=https://api.openai.com/v1 'INTRO="see\n${OPENAI_BASE_URL}"' >> .env""")
    sh(IMPORT_WITH_BASE_URLS)
    said = sh("hexrd project env --containers 2>&1")
    assert "so it lacks INTRO." in said
    [run] = re.findall("`(docker run .*) IMAGE`", said)
    assert sh(f"hexrd run -- {run} -e INTRO tides " + python("os.environ['INTRO']")) == "see\nhttps://api.openai.com/v1\n"


def test_services_keep_their_settings(sh: Shell) -> None:
    own = {"NODE_OPTIONS": "--title=a$$b", "no_proxy": "own.example", "DATABASE_URL": None}
    node = {"environment": own, "volumes": ["${HEXRD_APPS}/../nodejs:/tools:ro"], "profiles": ["tools"]}
    write_services(
        sh,
        "docker-compose.override.yml",
        node=node | {"network_mode": "service:notes"},
        unbuilt={"image": "unbuilt", "build": {"context": ".", "args": {"KEY": "${OPENAI_API_KEY}"}}},
        offline={"network_mode": "none", "environment": {"DATABASE_URL": "postgres://db"}},
    )
    original = sh(f"{IMPORT} && cat docker-compose.override.yml")
    print(said := sh("hexrd project compose 2>&1"))
    assert '"unbuilt" has no image yet' in said and 'the build of service "unbuilt"' in said
    assert '"offline" has no network' in said and '"offline" keeps its own DATABASE_URL,' in said
    assert '"node"' not in said
    assert sh("cat docker-compose.override.yml") == original

    [compose] = re.findall("`(docker compose -f .*) up -d`", said)
    script = """console.log(process.title, process.env.NO_PROXY);
        const options = {method: "POST", agent: new https.Agent(), headers: {"X-API-KEY": process.env.SERPER_API_KEY}};
        https.get("https://google.serper.dev/search", options, (reply) => reply.pipe(process.stdout))"""
    title, direct, reply = sh(f"{compose} run node /tools/bin/node -e '{script}'").split(maxsplit=2)
    assert title == "a$b" and "fact-serper" in reply
    assert {"own.example", "image.example", "notes", "notes.internal", "localhost"} < set(direct.split(","))
    assert '"agent" has DATABASE_URL, but is not led' in sh("hexrd project compose node 2>&1")


def test_commented_out_variables_reach_services(sh: Shell) -> None:
    sh("echo 'OPENAI_BASE_URL=https://api.openai.com/v1\nMODELS=${OPENAI_BASE_URL}/models' >> .env")
    sh(IMPORT_WITH_BASE_URLS)
    script = "import asyncio, asyncpg, os; asyncio.run(asyncpg.connect(os.getenv('DB') or os.environ['DATABASE_URL']))"
    command = ["python3", "-c", script + "; print(os.getenv('M'), os.getenv('MODELS'))"]
    for line in ("DB=${DATABASE_URL}", "DATABASE_URL=${DATABASE_URL:?}", "DATABASE_URL=${DATABASE_URL:-postgres://db}"):
        write_services(sh, "compose.yaml", migrate={"env_file": [], "environment": [line, "M=${MODEL}"], "command": command})
        said = sh("hexrd project compose 2>&1")
        [compose] = re.findall("`(docker compose.*) up -d`", said)
        assert ("warning" in said) == ("--env-file" in compose) == (":-" not in line), said
        assert sh(f"{compose} run migrate") == "small https://api.openai.com/v1/models\n"


def test_connections_outlast_changes_and_floods(sh: Shell) -> None:
    sh(IMPORT)
    [run] = re.findall("`(docker run .*) IMAGE`", sh("hexrd project env --containers 2>&1"))
    sh.start("held", f"{run} -i -v $PWD/held.py:/held.py tides python3 -u /held.py")
    sh.expect("held", "connected")
    for line in ("AUTH_SECRET=readable", f"STRIPE_SECRET_KEY={KEYS['STRIPE_SECRET_KEY']}"):
        sh(f"echo {line} >> .env && {IMPORT} && hexrd project env --containers")
        sh.expect("held", "both work", send="use")

    sh.expect("held", "the last was refused", send="flood")
    assert "fact-stripe" in sh(f"{run} tides {python(STRIPE)}")
    assert "only 1024 from one address" in sh("hexrd project env --containers 2>&1")
    sh("hexrd project env --containers --rotate")
    sh.expect("held", "Traceback", send="use")
    sh.kill("held")


def test_the_sdk_explains_a_container(sh: Shell) -> None:
    sh(IMPORT)
    [run] = re.findall("`(docker run .*) IMAGE`", sh("hexrd project env --containers 2>&1"))
    sdk = f"-v {PROJECT.parents[3]}/sdk/python/src:/sdk:ro -w /sdk -v {sys.base_prefix}:/python:ro"
    get = """/python/bin/python3 -c 'from hexr.vault import VaultClient; VaultClient().get("A")'"""
    assert "read the key from os.environ" in sh(f"{run} {sdk} tides {get}", code=1)


def test_running_the_command_again(sh: Shell) -> None:
    sh(f"{IMPORT} && hexrd project compose agent notes")
    assert "for agent, notes:" in sh("hexrd project compose")
    write_services(sh, "docker-compose.override.yml", notes={"env_file": [], "hostname": "mine"})
    assert "for agent, notes:" in sh("hexrd project compose")
    assert "hostname: mine" in sh("docker compose config")
    assert "for agent:" in sh("hexrd project compose agent")


def test_a_put_reaches_running_containers_and_a_pasted_key_new_ones(sh: Shell) -> None:
    key, search = KEYS["SERPER_API_KEY"], f"docker compose exec agent {python(SERPER)}"
    sh(f"sed -i '/^SERPER/s/=.*/={key[::-1]}/' .env && {IMPORT} && hexrd project compose && docker compose up -d")
    assert "fact-serper" not in sh(search)
    sh(f"printf {key} | hexrd put SERPER_API_KEY")
    assert "fact-serper" in sh(search)

    sh(f"sed -i '/^SERPER/s/=.*/={key[::-1]}2/' .env && {IMPORT} && printf {key} | hexrd put SERPER_API_KEY")
    sh.wait_for('grep -F "$(grep ^SERPER .env | cut -d= -f2)" $(hexrd project env --containers)')
    assert "STALE_PLACEHOLDER" in sh(search)
    assert "fact-serper" in sh(f"docker compose up -d && {search}")


def test_mistakes_are_explained(sh: Shell) -> None:
    assert "no service has a placeholder" in sh("hexrd project compose", code=2)
    assert "in no project" in sh("hexrd project compose agent", code=2)
    sh(IMPORT)
    assert 'no service "web"' in sh("hexrd project compose web", code=2)
    assert "no Compose file" in sh("cd .. && hexrd project compose", code=2)
    sh("echo mine > compose.hexrd.yaml")
    assert "will not replace" in sh("hexrd project compose -f compose.yaml", code=2)
    assert sh("cat compose.hexrd.yaml") == "mine\n"
    assert "wrote ../compose.override.yaml" in sh("mkdir sub && cd sub && hexrd project compose")
    assert "COMPOSE_FILE" in sh("echo COMPOSE_FILE=compose.yaml >> .env && hexrd project compose", code=2)
    assert "hunter2" not in sh("""echo 'BROKEN="hunter2' >> .env && hexrd project compose""", code=1)
