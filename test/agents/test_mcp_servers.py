"""Agent code on MCP's official SDKs starts Brave's server."""

import re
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
        try:  # only an import reads the source, and it also remembers --proxy
            return sh(f"hexrd run --import /dev/null {flags} -- {self.command} {server} 2>&1")
        finally:
            sh("hexrd run --import /dev/null --proxy=false -- true")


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
@pytest.mark.parametrize("flags", ["--proxy", "--proxy --only BRAVE_API_KEY"])
def test_the_remedy_for_a_scrubbed_environment_works(sh: Shell, services: Services, agent: Agent, flags: str) -> None:
    said = agent.run(sh, flags, f"env NODE_EXTRA_CA_CERTS=$SSL_CERT_FILE {SERVER}", agent.scrubbed)
    assert services.refused == ["api.search.brave.com"], said
    assert "an MCP server gets a placeholder in BRAVE_API_KEY" in said
    wrapper = "".join(re.findall(r"`(hexrd run .*)SERVER`", said))
    assert bool(wrapper) == ("--only" not in flags)

    said = agent.run(sh, flags, wrapper + SERVER, agent.whole)
    assert ANSWER in said
    assert "placeholder" not in said
