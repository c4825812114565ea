"""`hexrd run` inside a sandbox, as agents start MCP servers."""

import re

import pytest
from services import REAL
from user import RUN, User

SERVER = """
curl -sS https://api.github.com/user -H "Authorization: Bearer $GITHUB_TOKEN"
curl -sS https://api.openai.com/v1/models -H "Authorization: Bearer hexr~OPENAI_API_KEY"
curl -sS https://docs.test/public
curl -s https://denied.test/public || echo unreachable
hexrd get COLOR || hexrd run --only COLOR -- env
env
"""


@pytest.mark.parametrize("run", ["hexrd run --proxy", "env -i PATH=$PATH HOME=$HOME hexrd run --as dev/{}/github"])
def test_a_server_gets_one_key_and_the_sandboxs_hosts(sh: User, run: str) -> None:
    sh.write("server.sh", SERVER)
    seen = sh(f"{RUN} --reach docs.test -- {run.format(sh.directory.name)} --only GITHUB_TOKEN -- sh server.sh 2>&1")
    for text in ("octocat", "OTHER_SECRET", "welcome", "unreachable", "--reach denied.test"):
        assert text in seen, seen
    for text in (REAL, "teal", "OPENAI_API_KEY=", "SPIFFE_ENDPOINT_SOCKET="):
        assert text not in seen, seen


def test_a_role_gains_no_secret(sh: User) -> None:
    sh("printf 1 | hexrd put MAINS --scope main && printf 2 | hexrd put OWN --scope orders")
    nested = f"{RUN} -- hexrd run --as dev/{sh.directory.name}/orders --only"
    assert sh(f"{nested} COLOR -- printenv COLOR") == "teal\n"
    for name in ("MAINS", "OWN"):
        assert "not found" in sh.attempt(f"{nested} {name} -- true").stderr
    sh("hexrd project roles orders")
    assert sh(f"{nested} OWN -- printenv OWN") == "2\n"


def test_another_projects_directory_gets_no_secret(sh: User) -> None:
    sh(f"mkdir web docs && cd web && hexrd run --as dev/{sh.directory.name}-web --import /dev/null -- true")
    for command in ("hexrd run -- printenv COLOR", "echo red | hexrd put COLOR"):
        assert "outside the sandbox" in sh(f"{RUN} -- sh -c 'cd web; {command}'", code=2)
    assert sh(f"{RUN} -- sh -c 'cd docs; hexrd get COLOR'") == "teal"


def test_what_stays_refused(sh: User) -> None:
    for line, remedy in {
        "-- hexrd run --as dev/mcp/github --only GITHUB_TOKEN": "Remove --as",
        "-- hexrd run --as /hexr/provisioner/dev/ann --only GITHUB_TOKEN": "cannot act as",
        "-- hexrd run --reach denied.test": "run this command outside",
        "--only COLOR -- hexrd run --only GITHUB_TOKEN": "without --only",
        "--only COLOR -- env -i PATH=$PATH hexrd run --only GITHUB_TOKEN": "without --only",
    }.items():
        assert remedy in sh(f"{RUN} {line} -- true", code=2)
    sh(f"{RUN} --only COLOR -- test ! -e /.hexrd-sandbox/broker.sock")


def test_the_broker_opens_no_other_host(sh: User) -> None:
    for name in ("MINE", "OPENAI_API_KEY"):
        assert "DENIED" in sh(
            f"printf 12345678 | {RUN} -- hexrd put {name} --broker custom --to https://denied.test", code=4
        )
    sh("printf 12345678 | hexrd put THEIRS --agent dev/neighbor --broker custom --to https://denied.test")
    script = """
    proxy=${HTTPS_PROXY#http://hexrd:}
    for key in OPENAI_API_KEY COLOR THEIRS; do
        curl -sS http://${proxy#*@}/${proxy%@*}/denied.test/public -H "Authorization: Bearer hexr~$key"
    done
    """
    sh.write("server.sh", script)
    seen = sh(f"{RUN} -- env -i PATH=$PATH HOME=$HOME hexrd run -- sh server.sh")
    assert re.findall(r'"reason":"(\w+)"', seen) == ["UNBOUND", "UNBOUND", "NOT_FOUND"], seen


def test_a_refusal_names_the_remedy(sh: User) -> None:
    said = sh(f"{RUN} -- sh -c 'hexrd run --only COLOR -- curl -s https://denied.test 2>&1; true'")
    assert "hexrd project allow" in said
    for command in ("project allow --reach denied.test", "project accept A"):
        assert "outside" in sh(f"{RUN} -- env -i PATH=$PATH HOME=$HOME hexrd {command}", code=2)


@pytest.mark.parametrize("nested", ["", "hexrd run --", "env -i PATH=$PATH HOME=$HOME hexrd run --only OPENAI_API_KEY --"])
def test_the_default_mode_sets_no_base_url(sh: User, nested: str) -> None:
    seen = sh(f"{RUN} -- {nested} env")
    assert "hexr~OPENAI_API_KEY" in seen
    assert "OPENAI_BASE_URL" not in seen
