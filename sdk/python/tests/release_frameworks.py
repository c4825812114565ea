"""Real CrewAI, AutoGen and MCP libraries under `hexrd run`, against a stand-in model.

`make test-frameworks` installs them and runs this file. pytest does not collect it by default.
"""

from __future__ import annotations

import json
import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from .conftest import REPOSITORY
from .laptop import Laptop, open_laptop
from .production import ISSUER, open_production, write_tokens


@pytest.fixture
def laptop(tmp_path: Path) -> Iterator[Laptop]:
    with open_laptop(tmp_path) as opened:
        yield opened


def commands(page: str, containing: str) -> str:
    """The first block of shell commands in the docs that contains the text."""
    blocks = re.findall(r"(?:^    .*\n)+", (REPOSITORY / "docs" / page).read_text(), re.MULTILINE)
    return next(block for block in blocks if containing in block)


@pytest.mark.parametrize("form", ["run -- python crew.py", "crew.py writer"], ids=["one process", "a process per role"])
@pytest.mark.parametrize("framework", ["crewai", "autogen"])
def test_each_role_uses_its_own_keys(laptop: Laptop, framework: str, form: str) -> None:
    (laptop.home / "crew").mkdir()
    shutil.copy(REPOSITORY / f"sdk/python/examples/recipes/{framework}_roles.py", laptop.home / "crew/crew.py")
    typed = iter(["sk-of-the-researcher", "sk-of-the-writer", "four", "seven77"])
    store = re.sub("hexrd put", lambda _: f"echo {next(typed)} | hexrd put", commands("recipes.md", "project roles"))
    laptop.sh("cd crew\n" + store)

    done = laptop.sh("cd crew\n" + commands("recipes.md", form))

    assert done.stdout.strip() == "published with a token of 7 characters"
    assert [key for key, _ in laptop.received] == ["sk-of-the-researcher"] * 2 + ["sk-of-the-writer"] * 2
    assert laptop.users() == ["crew/researcher"] * 2 + ["crew/writer"] * 2
    assert "found with a key of 4 characters" in str(laptop.received[2])
    assert "seven77" not in str(laptop.received)


def register_tokens(laptop: Laptop) -> str:
    """Writes both roles' token files, and returns the recipe's commands that admit them."""
    write_tokens(laptop.home, "researcher", "writer")
    laptop.env |= {"ISSUER": ISSUER, "HEXR_CA_FILE": "ca.pem"}
    register = commands("recipes.md", "oidc add").replace("/etc/hexrd/hexrd.yaml", "n1/hexrd.yaml --jwks jwks")
    return register.replace("hexrd identity", "hexrd $OPERATOR identity")


REVOKED = """
import subprocess, sys, pytest
from hexr import AccessDeniedError, hexr_agent, vault
as_writer = hexr_agent(name="crew", tenant="dev", role="writer")
as_writer(lambda: vault.put("draft", "Raft"))()
subprocess.run(["sh", "-e", "revoke.sh"], check=True, stdout=sys.stderr)
print(as_writer(lambda: vault.get("draft"))())
for role in ({"role": "researcher"}, {}):
    with pytest.raises(AccessDeniedError, match="ISSUER_REMOVED"):
        hexr_agent(name="crew", tenant="dev", **role)(lambda: vault.get("draft"))()
"""


def test_a_role_logs_in_again_while_another_cannot(laptop: Laptop) -> None:
    with open_production(laptop):
        laptop.sh(register := register_tokens(laptop))
        (laptop.home / "crew.py").write_text(REVOKED)
        (laptop.home / "revoke.sh").write_text(
            "for role in researcher writer; do hexrd $OPERATOR oidc remove k8s-$role; done\n"
            + register.splitlines()[1].replace("$role", "writer")
        )
        done = laptop.sh("hexrd run --identity researcher --identity writer -- python crew.py")
    assert done.stdout == "Raft\n"


@pytest.mark.parametrize("credentials", ["certificates", "tokens"])
@pytest.mark.parametrize("framework", ["crewai", "autogen"])
def test_roles_in_production(laptop: Laptop, framework: str, credentials: str) -> None:
    shutil.copy(REPOSITORY / f"sdk/python/examples/recipes/{framework}_roles.py", laptop.home / "crew.py")
    *issue, run = commands("recipes.md", "--identity").splitlines()
    with open_production(laptop):
        laptop.sh("""put() { echo $3 | hexrd $PROVISIONER put $2 $4 --scope spiffe://prod.example/agent/dev/crew/$1; }
            for role in researcher writer; do put $role OPENAI_API_KEY sk-of-the-$role --broker=openai; done
            put researcher SEARCH_KEY four; put writer CMS_TOKEN seven77""")
        if credentials == "certificates":
            laptop.sh("\n".join(issue))
        else:
            laptop.sh(register_tokens(laptop))

        refused = laptop.sh(run.replace("--identity writer", ""), status=1)
        done = laptop.sh(run)
        rows = laptop.sh("hexrd $AUDITOR audit query --operation use --output json").stdout.splitlines()

    assert re.search("IdentityError: .*repeat `hexrd run --identity PATH`", refused.stderr)
    assert done.stdout.strip() == "published with a token of 7 characters"
    assert [key for key, _ in laptop.received] == ["sk-of-the-researcher"] * 2 + ["sk-of-the-writer"] * 2
    assert "found with a key of 4 characters" in str(laptop.received[2])
    assert [re.findall("researcher|writer", json.loads(row)["caller"])[0] for row in rows] == ["researcher"] * 2 + [
        "writer"
    ] * 2


SERVER = """#!/usr/bin/env python
import json, os, httpx
from mcp.server.fastmcp import FastMCP

server = FastMCP()

@server.tool()
def work() -> str:
    if token := os.environ.get("GITHUB_PERSONAL_ACCESS_TOKEN"):
        httpx.post("https://api.github.com/graphql", json={}, headers={"Authorization": f"Bearer {token}"}, timeout=120)
    return json.dumps(dict(os.environ))

server.run()
"""

# It passes its whole environment on, which is the harder case.
HOST = """#!/usr/bin/env python
import asyncio, json, os
from mcp import ClientSession, StdioServerParameters, stdio_client

async def call(entry):
    async with stdio_client(StdioServerParameters(**entry, env=dict(os.environ))) as pipes, ClientSession(*pipes) as session:
        await session.initialize()
        print((await session.call_tool("work")).content[0].text)

for entry in json.load(open(os.path.expanduser("~/mcp.json")))["mcpServers"].values():
    asyncio.run(call(entry))
"""


@pytest.mark.parametrize("under_hexrd", [False, True])
def test_each_mcp_server_gets_its_own_token(laptop: Laptop, under_hexrd: bool) -> None:
    """The commands and the mcp.json of the docs. The servers and the coding agent are stand-ins on the official MCP SDK."""
    (laptop.home / "shop").mkdir()
    for name, content in {
        "mcp.json": re.findall(r"```json\n(.*?)```", (REPOSITORY / "docs/mcp.md").read_text(), re.DOTALL)[0],
        "tokens.env": "GITHUB_TOKEN=ghp_real1234567890\nDATABASE_URL=postgres://orders\n",
        "shop/.env": "OPENAI_API_KEY=sk-real-1234567890\nSHOP_PASSWORD=of-the-shop\n",
        "bin/github-mcp-server": SERVER,
        "bin/orders-mcp-server": SERVER,
        "bin/claude": HOST,
    }.items():
        (laptop.home / name).write_text(content)
    laptop.sh("chmod +x bin/claude bin/*-server\n" + commands("mcp.md", "tokens.env") + "hexrd dev stop")

    start_once = commands("mcp.md", "cd shop").replace(".env -- claude", ".env -- true")
    told = laptop.sh(start_once if under_hexrd else "claude").stdout

    github, orders = map(json.loads, told.splitlines())
    assert "DATABASE_URL" not in github
    assert orders["DATABASE_URL"] == "postgres://orders"
    assert not re.search("hexr~|http://", str(orders))
    assert not re.search("ghp_real|OPENAI|of-the-shop|SPIFFE", told)
    assert laptop.received == [("ghp_real1234567890", {})]
    read_back = ["shop/hexrd-import"] if under_hexrd else []  # before the import rewrites .env
    assert laptop.users() == [*read_back, "mcp/github"]
