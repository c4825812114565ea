"""`hexrd project allow`."""

import socket

import pytest
from user import RUN, User

ALLOW = "hexrd project allow"
FETCH = """
import sys, urllib.request
for host in sys.stdin:
    try:
        print(urllib.request.urlopen(f"https://{host.strip()}/public").read())
    except OSError as error:
        print(error)
"""


@pytest.mark.parametrize("before", ["true", "hexrd project forget", "git worktree add -q $PWD-tree"])
def test_hosts_apply_to_a_running_sandbox(sh: User, before: str) -> None:
    sh(before)
    outside = sh.cd(sh.directory.with_name(sh.directory.name + "-tree")) if "worktree" in before else sh
    sh.write("fetch.py", FETCH)
    sh.start("run", f"{RUN} --reach denied.test -- python -u fetch.py")
    sh.expect("run", "` outside", send="docs.test")
    outside(sh.log("run").split("`")[-2])
    sh.expect("run", "welcome", send="docs.test")
    assert sh("hexrd run -- env -i curl -sS https://docs.test/public") == "welcome"
    outside(f"{ALLOW} --remove --reach DOCS.test")
    sh.expect("run", "403", send="docs.test")
    sh.expect("run", "welcome", send="denied.test")


def test_an_imported_host_can_be_taken_back(sh: User) -> None:
    sh.write("fetch.py", FETCH)
    sh.start("run", f"{RUN} --import /dev/null --reach docs.test:443 -- python -u fetch.py")
    sh.expect("run", "welcome", send="docs.test")
    sh(f"{ALLOW} --remove --reach docs.test")
    sh.expect("run", "403", send="docs.test")


def test_paths_start_from_the_working_directory(sh: User) -> None:
    assert "restart" in sh.cd(sh.directory / "src").notices(f"{ALLOW} --write ../.git --read .")
    assert sh(ALLOW).endswith("allows --read src --write .git\n")
    sh(f"hexrd run -- touch .git/x && rmdir src && {ALLOW} --remove --write .git --read src")
    sh.only_outside("touch .git/x", "Read-only")


def test_bad_input_changes_nothing(sh: User) -> None:
    for flags, error in {
        "--reach docs.test,https://docs.test": "without a scheme",
        "--publish 70000": "65535",
        "--read missing": "no such file",
        "--read ~": "would expose",
        "--remove": "needs --read",
        "--remove --reach docs.test": "does not remember --reach docs.test",
    }.items():
        assert error in sh(f"{ALLOW} {flags}", code=2)
    assert "outside" in sh(f"{RUN} -- {ALLOW} --reach docs.test", code=2)
    assert "only the defaults" in sh(ALLOW)


def test_a_path_with_a_hidden_key_is_refused(sh: User) -> None:
    sh("mkdir -p ~/notes && cp ~/shop.env ~/notes/.env")
    for flag in ("--read", "--write"):
        assert "could read the hidden GITHUB_TOKEN, OPENAI_API_KEY" in sh(f"{ALLOW} {flag} ~/notes", code=2)
    assert "only the defaults" in sh(f"hexrd run -- true && {ALLOW}")
    sh(f"rm ~/notes/.env && {ALLOW} --read ~/notes && cp ~/shop.env ~/notes/.env")
    sh(f"{ALLOW} --remove --read ~/notes && mv ~/notes/.env . && hexrd project forget")
    assert "could read the hidden" in sh(f"{ALLOW} --reach docs.test", code=2)


def test_a_remembered_port_may_be_busy(sh: User) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        assert f"{port} is in use" in sh.notices(f"{ALLOW} --publish {port} && hexrd run -- true")
        assert "already in use" in sh(f"hexrd run --publish {port} -- true", code=1)
