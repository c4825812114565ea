"""Hosts and sockets. All of them belong to these tests."""

import socket
from pathlib import Path

from user import HOME, RUN, User


def test_other_hosts_are_refused_and_listed(sh: User) -> None:
    sh.only_outside("curl -sS https://denied.test/public", "403")
    sh.only_outside("curl -sS --noproxy '*' https://denied.test/public", "resolve")
    both = "curl -s https://denied.test/public https://docs.test/public"
    assert sh(f"{RUN} -- {both}", code=56).endswith("project allow --reach denied.test,docs.test`\n")
    assert sh(f"{RUN} --reach denied.test,docs.test -- {both}") == "welcome" * 2


def test_the_hosts_loopback(sh: User) -> None:
    sh.only_outside("curl -sS https://127.0.0.1/public", "connect")
    sh.only_outside("no_proxy= NO_PROXY= curl -sS https://127.0.0.1/public", "403")
    assert sh(f"{RUN} --reach localhost:443 -- curl -sS https://127.0.0.1/public") == "welcome"
    del sh.env["HEXRD_PRIVATE"]
    sh.only_outside("curl -sS https://docs.test/public", "private address", "--reach docs.test")


def test_a_foreign_key_needs_reach(sh: User) -> None:
    request = "curl -sS --fail-with-body https://api.openai.com/public -H 'Authorization: Bearer sk-foreign'"
    sh.only_outside(request, "--reach api.openai.com")
    assert sh(f"{RUN} --reach api.openai.com -- {request}") == "welcome"


def test_the_program_cannot_bind_a_host(sh: User) -> None:
    put = "hexrd put MINE --broker custom --to https://denied.test"
    assert "provisioner" in sh.attempt(f"printf 12345678901234567890 | {RUN} -- {put}").stderr
    assert "denied.test" not in sh.notices(f"{RUN} -- true")
    assert "denied.test" in sh.notices(f"printf 12345678901234567890 | {put} 2>&1 && {RUN} -- true")


def test_sockets_are_absent(sh: User) -> None:
    for address in ("/mnt/docker.sock", f"{HOME}/.ssh-agent", "/mnt/bus", "\0test-dbus"):
        with socket.socket(socket.AF_UNIX) as server:
            server.bind(address)
            server.listen()
            if is_file := address.startswith("/"):
                Path(address).chmod(0o666)
            sh.write("dial.py", f"import socket; socket.socket(socket.AF_UNIX).connect({address!r})")
            sh.only_outside("python dial.py", "No such file" if is_file else "refused")


def test_a_client_without_a_proxy_gets_a_tunnel(sh: User) -> None:
    assert "welcome" in sh(f"{RUN} --reach docs.test -- curl -sS --noproxy '*' https://docs.test/public")
