"""What keeps working in the sandbox."""

import signal

from services import ANSWER, REAL
from shell import free_ports, until
from user import HOME, PLAIN, RUN, User

WHO = 'curl -sS https://api.github.com/user -H "Authorization: Bearer $GITHUB_TOKEN"'
AGENT = """
import openai
from hexr import vault
for chunk in openai.OpenAI().chat.completions.create(model="m", messages=[], stream=True):
    print(chunk.choices[0].delta.content, vault.get("COLOR"))
"""
CREW = """
from hexr import hexr_agent, vault
def work():
    print(vault.get("OWN"), "~~" in vault.provider("OPENAI_API_KEY")())
@hexr_agent(name="NAME", tenant="dev", role="a")
def a(): work()
@hexr_agent(name="NAME", tenant="dev", role="b")
def b(): work()
a(), b()
"""


def test_openai_and_vault_get(sh: User) -> None:
    sh.write("agent.py", AGENT)
    for flags in ("", "--proxy"):
        assert sh(f"{RUN} {flags} -- python agent.py") == f"{ANSWER} teal\n"


def test_one_line_says_what_is_allowed(sh: User) -> None:
    _, line = sh.notices("hexrd run --reach docs.test,localhost:6379 -- true").splitlines()
    assert line.startswith(f"hexrd: sandbox: can write ~/{sh.directory.name}, a private home and /tmp; can reach ")
    assert "localhost:6379, ae.api.openai.com, api.github.com, api.githubcopilot.com, api.openai.com" in line
    assert "docs.test" in line


def test_commit_and_push(sh: User) -> None:
    said = sh.notices(f"echo 2 >file && {RUN} --write .git -- sh -c 'git commit -am x && git push -u origin HEAD'")
    assert ".git is writable" in said
    assert "refused" not in said
    assert "new or changed" not in said
    assert sh("git -C ~/remote.git log -1 --format='%an %s' main") == "Ann x\n"


def test_publish(sh: User) -> None:
    (port,) = free_ports(1)
    sh.start("server", f"env --default-signal {RUN} --publish {port} -- python -u -m http.server {port}")
    sh.expect("server", "Serving")
    assert sh(f"curl -sS http://127.0.0.1:{port}/file") == "1\n"
    assert "address already in use" in sh(f"{RUN} --publish {port} -- true", code=1)
    sh.running["server"].send_signal(signal.SIGINT)
    assert sh.running["server"].wait() == 0


def test_a_client_without_proxy_or_ca_variables(sh: User) -> None:
    assert "octocat" in sh(f"{RUN} -- sh -c 'env -i {WHO}'")
    assert "wrong key" in sh(f"{PLAIN} -- sh -c 'env -i {WHO} --cacert ~/tls.pem'")
    assert sh(f"{RUN} --reach docs.test -- env -i curl -sS https://docs.test/public") == "welcome"


def test_several_roles(sh: User) -> None:
    for role in "ab":
        sh(f"printf {role} | hexrd dev exec dev/{sh.directory.name}/{role} -- hexrd put OWN --scope {role}")
    sh.write("crew.py", CREW.replace("NAME", sh.directory.name))
    sh("hexrd project roles a,b")
    assert sh(f"{RUN} -- python crew.py") == "a True\nb True\n"


def test_a_launcher_gets_the_projects_roles_and_cannot_change_them(sh: User) -> None:
    sh("printf a | hexrd put OWN --scope a && printf b | hexrd put OWN --scope b && hexrd project roles a")
    sh.write("test_crew.py", CREW.replace("NAME", sh.directory.name).replace("a(), b()", "def test(): a(), b()"))
    launch = f"{RUN} -- env PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 python -m pytest -qs"
    assert "run this command outside" in sh(f"{RUN} -- hexrd project roles a,b", code=2)
    assert "`hexrd project roles a,b`" in sh.attempt(launch).stdout
    sh("hexrd project roles a,b")
    assert "a True\nb True\n" in sh(launch)


def test_only(sh: User) -> None:
    script = f"{WHO}; env; ls $(dirname $SSL_CERT_FILE)"
    words = ["octocat", "teal", "OPENAI", "workload.sock", REAL]
    for flags, count in (("", 4), ("--only GITHUB_TOKEN", 1)):
        seen = sh(f"{RUN} {flags} -- sh -c '{script}'")
        assert [word for word in words if word in seen] == words[:count]


def test_a_file_follows_its_secret(sh: User) -> None:
    script = "cat /dev/shm/color; until grep red /dev/shm/color; do sleep 0.1; done; echo updated"
    sh.start("run", f"{RUN} --file /dev/shm/color=COLOR -- sh -c '{script}'")
    sh.expect("run", "teal")
    sh("printf red | hexrd put COLOR")
    sh.expect("run", "updated")
    until("the run's files to be removed", lambda: not sh("ls /dev/shm"))


def test_relays_survive_a_restart(sh: User) -> None:
    sh.start("run", f"{RUN} -- sh -c 'echo ready; read x; hexrd get COLOR; {WHO}'")
    sh.expect("run", "ready")
    sh("hexrd dev stop && hexrd run -- true")
    sh.expect("run", "octocat", send="go")
    assert "teal" in sh.log("run")


def test_the_home_is_kept_for_each_project(sh: User) -> None:
    sh(f"{RUN} -- sh -c 'touch ~/note /tmp/note' && test ! -e ~/note")
    sh.cd(sh.directory / "src")("hexrd run -- sh -c 'test -e ~/note && test ! -e /tmp/note && touch ../new'")
    sh.cd(HOME / "another")(f"{RUN} -- test ! -e ~/note")


def test_an_import_remembers_the_flags(sh: User) -> None:
    sh("hexrd run --import /dev/null --write .git -- true && hexrd run -- touch .git/x")
    assert '"write":[".git"]' in sh("hexrd project list -o json").replace(" ", "")
    sh(f"{RUN} --import /dev/null -- true && ! hexrd run -- touch .git/x")
    sh(f"hexrd dev exec dev/{sh.directory.name} -- hexrd run -- test ! -e ~/.ssh")
    assert "only with the dev cluster" in sh("HEXR_ADDR=127.0.0.1:1 hexrd run -- true", code=2)
    assert "--no-sandbox" in sh("hexrd hide -- true", code=2)
    sh("hexrd hide --no-sandbox -- test -e ~/.ssh")
    sh(f"{PLAIN} --import /dev/null -- true && hexrd run -- test -e ~/.ssh")


def test_bad_flags(sh: User) -> None:
    for flags, error in {
        "--reach https://docs.test": "without a scheme",
        "--publish 70000": "65535",
        "--read missing": "no such file",
        "--proxy=false": "needs the proxy",
        "--sandbox=false --write .git": "need the sandbox",
    }.items():
        assert error in sh(f"hexrd run --import /dev/null {flags} -- true", code=2)
    assert "--read" in sh("hexrd run -- no-such-command", code=127)
