"""Children that load no hook read a public repository, with only PATH, HOME and a key."""

import re
from collections.abc import Iterator

import pytest
from services import REAL
from shell import Shell

RUN = "hexrd run --proxy=only --"
REPOSITORY = "https://github.com/acme/tool.git"
UNBOUND = "https://api.acme.test/acme/tool.git"
UVX = "uvx --no-cache --python /usr/bin/python3 --from git+{} tool"
SIMPLE_GIT = "node simplegit.cjs"
JAIL = "bwrap --dev-bind / / --tmpfs /dev/shm --tmpfs $HOME"
PYPROJECT = 'project = {name = "tool", version = "1", scripts = {tool = "tool:main"}}\n'
BUILD = 'build-system = {requires = ["uv_build"], build-backend = "uv_build"}\n'  # uv needs no index for it


@pytest.fixture(scope="module", autouse=True)
def repository(home: Shell) -> Iterator[None]:
    """Publishes a Python package, at hosts that the system's CAs vouch for."""
    home("mkdir -p tool/src/tool && echo 'def main(): print(\"started\")' >tool/src/tool/__init__.py")
    (home.directory / "tool/pyproject.toml").write_text(PYPROJECT + BUILD)
    home("cd tool && git init -b main && git add . && git -c user.name=ann -c user.email=ann@acme.test commit -m Start")
    home("git clone --bare tool acme/tool.git && git -C acme/tool.git update-server-info")
    home("mount --bind tls.pem /etc/ssl/certs/ca-certificates.crt")
    yield
    home("umount /etc/ssl/certs/ca-certificates.crt")


def test_git_and_uvx_read_from_their_keys_host(sh: Shell, parent: str) -> None:
    child = f"{parent} HOME,GITHUB_TOKEN"
    sh(f"{RUN} {child} git clone {REPOSITORY} && test -f tool/pyproject.toml")
    assert "main" in sh(f"{RUN} {child} {child} git ls-remote {REPOSITORY}")
    for revision in "", "@$(git -C tool rev-parse HEAD)":
        assert sh(f"{RUN} {child} {UVX.format(REPOSITORY + revision)}") == "started\n"


@pytest.mark.parametrize(("key", "url"), [("GITHUB_TOKEN", UNBOUND), ("OPENAI_API_KEY", REPOSITORY)])
def test_a_jailed_child_reads_from_other_hosts(sh: Shell, parent: str, key: str, url: str) -> None:
    sh(f"printf {REAL}bob | hexrd put OPENAI_API_KEY --broker openai")
    jailed = f"{RUN} {parent} HOME,{key} {JAIL}"
    assert "main" in sh(f"{jailed} git ls-remote {url}")
    assert "main" in sh(f"{jailed} curl -sS {url}/HEAD")
    assert sh(f"{jailed} {UVX.format(url)}") == "started\n"


def test_a_childs_own_settings_for_git_stay(sh: Shell, parent: str) -> None:
    assert "main" in sh(f"{RUN} {parent} HOME,GITHUB_TOKEN,NO_PROXY=github.com {JAIL} git ls-remote {REPOSITORY}")
    assert "main" in sh(f"""{RUN} {parent} "GITHUB_TOKEN,GIT_CONFIG_PARAMETERS='alias.ls=ls-remote'" git ls {REPOSITORY}""")


def test_a_child_learns_no_other_keys_name(sh: Shell, parent: str) -> None:
    sh(f"printf {REAL}bob | hexrd put OPENAI_API_KEY --broker openai")
    assert "OPENAI_API_KEY" not in sh(f"{RUN} {parent} GITHUB_TOKEN env")


@pytest.mark.parametrize("command", [f"curl -sS {REPOSITORY}/HEAD", f"git ls-remote {REPOSITORY}"])
def test_a_jailed_child_can_follow_the_message(sh: Shell, command: str) -> None:
    child = "python parent.py HOME,GITHUB_TOKEN"
    sh.start("child", f"{RUN} {child} {JAIL} sh -c '{command}; cat'")
    sh.expect("child", "--broker none")
    (variable,) = re.findall(r"rejected hexrd's certificate.*\$(\w+)", sh.log("child"))
    assert "main" in sh(f"{RUN} sh -c '{child},{variable} {JAIL} --ro-bind ${variable} ${variable} {command}'")


def test_simple_git_accepts_the_environment_of_a_key_without_git(sh: Shell, parent: str) -> None:
    sh(f"printf {REAL}bob | hexrd put OPENAI_API_KEY --broker openai")
    assert "main" in sh(f"{RUN} {parent} HOME,OPENAI_API_KEY {SIMPLE_GIT} spread {REPOSITORY}")
    assert "main" in sh(f"hexrd run --proxy=only --only OPENAI_API_KEY -- {SIMPLE_GIT} spread {REPOSITORY}")


@pytest.mark.parametrize("start", [RUN, "hexrd run --proxy --", f"{RUN} python parent.py HOME,GITHUB_TOKEN"])
def test_simple_git_reads_from_a_keys_host(sh: Shell, start: str) -> None:
    for style in "plain", "filtered", "allowed":
        assert "main" in sh(f"{start} {SIMPLE_GIT} {style} {REPOSITORY}")


def test_git_reads_from_the_host_of_a_custom_binding(sh: Shell) -> None:
    sh(f"printf {REAL}bob | hexrd put ACME_KEY --broker custom --to https://api.acme.test")
    for client in "git ls-remote", f"{SIMPLE_GIT} plain":
        assert "main" in sh(f"hexrd run --proxy=only --only ACME_KEY -- {client} {UNBOUND}")


def test_simple_git_keeps_a_repositorys_own_ca(sh: Shell) -> None:
    sh("openssl req -x509 -newkey ed25519 -nodes -subj /CN=other -keyout other.key -out other.pem")
    run = f"GIT_SSL_CAINFO=$PWD/other.pem {RUN} bwrap --dev-bind / / --tmpfs /etc/ssl/certs {SIMPLE_GIT} plain"
    assert "certificate" in sh(f"{run} {UNBOUND}", code=1)
    sh("git init && git config http.sslCAInfo $PWD/pinned.pem")
    for url in UNBOUND, REPOSITORY:
        assert "main" in sh(f"{run} {url}")
