"""Real programs in the sandbox. Run by `make test-sandbox-programs`."""

import pytest
from services import ANSWER, REAL, Services
from user import HOME, INDEX, RUN, TOOLS, User

QUIET = "DO_NOT_TRACK=1 AWS_EC2_METADATA_DISABLED=true METADATA_SERVER_DETECTION=none npm_config_offline=true" + "".join(
    f" OPENCODE_DISABLE_{name}=1" for name in ("AUTOUPDATE", "DEFAULT_PLUGINS", "LSP_DOWNLOAD", "MODELS_FETCH")
)
TASK = """
cat ~/shop.env; env
sed -i s/-/+/ add.py && python -B -m doctest -v add.py && git add add.py && git commit -m 'Fix add' && git push origin HEAD
"""
FETCH = """
const headers = {Authorization: `Bearer ${process.env.GITHUB_TOKEN}`}
console.log(await (await fetch("https://api.github.com/user", {headers})).text())
const https = await import("node:https")
https.get("https://api.github.com/user", {headers, agent: new https.Agent()}, r => r.pipe(process.stdout))
"""


@pytest.fixture(scope="module", autouse=True)
def tools(home: User) -> None:
    home.install(TOOLS / "agents/npm", ".nvm")
    home.install(TOOLS / "postgres/server", ".asdf")
    home.env["PATH"] = f"{HOME}/.nvm/node_modules/.bin:{HOME}/.nvm/node/bin:{home.env['PATH']}"


def test_opencode_edits_tests_commits_and_pushes(sh: User, services: Services) -> None:
    sh.write("add.py", 'def add(a, b):\n    """\n    >>> add(1, 2)\n    3\n    """\n    return a - b\n')
    sh.write("task.sh", TASK)

    assert ANSWER in sh(f"{RUN} --write .git -- env {QUIET} opencode run --model openai/gpt-5 hi")

    told = "".join(services.bodies)
    assert [text for text in ("Test passed", "hexr~", REAL) if text in told] == ["Test passed", "hexr~"]
    assert "a + b" in sh("git -C ~/remote.git show main:add.py")


def test_node_without_proxy_support(sh: User) -> None:
    sh.write("fetch.mjs", FETCH)
    assert sh(f"{RUN} -- env -u NODE_USE_ENV_PROXY -u NODE_OPTIONS node fetch.mjs").count("octocat") == 2


def test_package_managers_use_the_users_index(sh: User) -> None:
    sh.install(TOOLS / "agents/terminal/bin", ".cargo/bin")
    sh.write("~/.npmrc", "registry=https://npm.test/")
    sh.write("~/.config/pip/pip.conf", "[global]\nindex-url = https://ann:hunter2@pip.test/")
    sh.write("~/.config/uv/uv.toml", "[[index]]\nurl = 'https://denied.test/'\ndefault = true")
    sh("mkdir -p ~/.local/share/uv/tools")

    assert sh(f"{RUN} -- env {QUIET} npm config get registry") == "https://npm.test/\n"
    assert "global.index-url='https://pip.test/'" in sh(f"{RUN} -- python -m pip config list")
    uvx = "UV_HTTP_RETRIES=0 ~/.cargo/bin/uvx --python ~/.local/bin/python tool"
    assert "Read-only" in sh.attempt(f"{RUN} -- env -u UV_TOOL_DIR {uvx}").stderr
    assert "https://denied.test/tool" in sh.attempt(f"{RUN} -- env {uvx}").stderr


def test_an_account_number_in_the_index_is_no_key(sh: User) -> None:
    sh.install(TOOLS / "agents/terminal/bin", ".cargo/bin")
    sh.write("~/.config/pip/pip.conf", f"[global]\nindex-url = https://aws:hunter2@{INDEX}/simple/")
    sh.write("~/.config/uv/uv.toml", f"[[index]]\nurl = 'https://{INDEX}/simple/'\ndefault = true")
    run = f"{RUN} --reach {INDEX} -- env {QUIET}"
    uv = f"~/.cargo/bin/uv --allow-insecure-host {INDEX}"  # the stand-in's certificate is its own CA, which uv refuses

    assert "tool (4.2)" in sh(f"{run} python -m pip index versions --disable-pip-version-check tool")
    assert "tool==4.2" in sh(f"echo tool | {run} {uv} pip compile --python ~/.local/bin/python -")


def test_postgres(sh: User) -> None:
    sh(f"echo {REAL} >~/password && echo bot:x:$(id -u):$(id -g)::/:/bin/sh >~/passwd")
    named = "bwrap --dev-bind / / --ro-bind ~/passwd /etc/passwd"  # initdb needs a name for its user
    sh(f"{named} ~/.asdf/bin/initdb --no-sync --auth scram-sha-256 --pwfile ~/password ~/data")
    sh("cp ~/tls.pem ~/data/server.crt && cp -p ~/tls.key ~/data/server.key")
    sh.start("postgres", "~/.asdf/bin/postgres -l -F -D ~/data -k ~/data -h 127.0.0.1")
    sh.expect("postgres", "ready to accept connections")
    url = f"postgresql://bot:{REAL}@db.acme.test/postgres"
    sh(f"printf {REAL} | hexrd put DATABASE_URL --broker postgres --to postgresql://bot@db.acme.test/postgres")

    seen = sh(f"""{RUN} -- sh -ec '~/.asdf/bin/psql "$DATABASE_URL" -Atc "select current_user"; env'""")

    assert seen.startswith("bot\n")
    assert REAL not in seen
    sh(f"""{RUN} -- hexrd run --only DATABASE_URL -- sh -c '~/.asdf/bin/psql "$DATABASE_URL" -c "select 1"'""")
    sh.only_outside(f"~/.asdf/bin/psql {url} -c ''", "could not translate host name")
    sh.running["postgres"].terminate()
    sh.running["postgres"].wait()
