"""Agent code on MCP's official SDKs starts Brave's server."""

from typing import NamedTuple

import pytest
from services import ANSWER, Services
from shell import Shell

SERVER = "brave-search-mcp-server"


class Agent(NamedTuple):
    command: str
    scrubbed: str
    whole: str
    source: str

    def run(self, sh: Shell, flags: str, server: str, env: str) -> str:
        (sh.directory / self.command.split()[1]).write_text(self.source % env)
        return sh(f"hexrd run {flags} -- {self.command} {server} 2>&1")


PYTHON = Agent(
    "python agent.py",
    '{"BRAVE_API_KEY": os.environ["BRAVE_API_KEY"]}',
    "os.environ",
    """
import asyncio, os, sys
from mcp import ClientSession, StdioServerParameters, stdio_client

async def main():
    server = StdioServerParameters(command=sys.argv[1], args=sys.argv[2:], env=%s)
    async with stdio_client(server) as pipes, ClientSession(*pipes) as session:
        await session.initialize()
        print(await session.call_tool("brave_web_search", {"query": "hi"}))

asyncio.run(main())
""",
)
NODE = Agent(
    "node agent.cjs",
    "{ BRAVE_API_KEY: process.env.BRAVE_API_KEY }",
    "process.env",
    """
const { Client } = require("@modelcontextprotocol/sdk/client/index.js");
const { StdioClientTransport } = require("@modelcontextprotocol/sdk/client/stdio.js");

const client = new Client({ name: "agent", version: "1" });
client.connect(new StdioClientTransport({ command: process.argv[2], args: process.argv.slice(3), env: %s }))
  .then(() => client.callTool({ name: "brave_web_search", arguments: { query: "hi" } }))
  .then(console.log)
  .finally(() => client.close());
""",
)


@pytest.mark.parametrize("agent", [PYTHON, NODE], ids=["python", "node"])
def test_a_server_needs_only_its_key(sh: Shell, agent: Agent) -> None:
    said = agent.run(sh, "--proxy=only", SERVER, agent.scrubbed)
    assert ANSWER in said
    assert "placeholder" not in said


@pytest.mark.parametrize("agent", [PYTHON, NODE], ids=["python", "node"])
@pytest.mark.parametrize("flags", ["--proxy", "--proxy=only --others deny"])
def test_the_remedies_for_other_modes_work(sh: Shell, services: Services, agent: Agent, flags: str) -> None:
    said = agent.run(sh, flags, f"env NODE_EXTRA_CA_CERTS=$SSL_CERT_FILE {SERVER}", agent.scrubbed)
    assert services.refused == ["api.search.brave.com"], said
    assert "a child process gets a placeholder for BRAVE_API_KEY" in said

    for server in SERVER, f"hexrd run --proxy=only --only BRAVE_API_KEY -- {SERVER}":
        said = agent.run(sh, flags, server, agent.whole)
        assert ANSWER in said
        assert "placeholder" not in said
