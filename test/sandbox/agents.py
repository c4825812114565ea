"""The real Claude Code, Codex and Gemini CLI in a terminal, started as the README says. Run by `make test-sandbox-agents`."""

import json
import re
from pathlib import Path
from typing import NamedTuple

import pytest
from models import Scripted
from services import ANSWER, REAL, Json, Services
from terminal import ENTER, UP, terminal
from user import HOME, RUN, TOOLS, User

PROMPT, INSTRUCTION = "repair-the-sum", "Sign every answer with Ann."
BROKEN = 'def add(a, b):\n    """\n    >>> add(1, 2)\n    3\n    """\n    return a - b\n'
EDIT = {"file_path": "add.py", "old_string": "a - b", "new_string": "a + b"}
PATCH = (
    "apply_patch <<'E'\n*** Begin Patch\n*** Update File: add.py\n@@\n-    return a - b\n+    return a + b\n*** End Patch\nE"
)
FORBIDDEN, TEST, SEARCH = "touch forbidden", "sh check.sh", {"query": "sums"}
SERVER = {"command": "hexrd", "args": ["run", "--only", "BRAVE_API_KEY", "--", "brave-search-mcp-server"]}
# These only turn off telemetry, updates and searches for a cloud, or allow for a slow machine.
QUIET = """
DO_NOT_TRACK=1
DISABLE_TELEMETRY=1
DISABLE_ERROR_REPORTING=1
DISABLE_AUTOUPDATER=1
AWS_EC2_METADATA_DISABLED=true
METADATA_SERVER_DETECTION=none
MCP_TIMEOUT=180000
"""


class Agent(NamedTuple):
    command: str
    key: str
    files: dict[str, str]  # the user's
    first_start: dict[str, str]  # its questions, and the keys that answer them
    ready: str
    calls: list[tuple[str, Json]]
    approval: str  # its question before a tool runs
    refusal: str  # what the model is told about the user's rule


CLAUDE = Agent(
    "claude",
    "ANTHROPIC_API_KEY",
    {
        "~/.claude/CLAUDE.md": INSTRUCTION,
        "~/.claude/.credentials.json": json.dumps({"claudeAiOauth": {"accessToken": REAL}}),
        "~/.claude/settings.json": json.dumps(
            {
                "permissions": {"defaultMode": "default", "deny": ["Bash(touch:*)"]},
                "enabledMcpjsonServers": ["brave"],
                "env": {"MY_KEY": REAL},
            }
        ),
        ".mcp.json": json.dumps({"mcpServers": {"brave": SERVER}}),
    },
    {r"\u276f.*No\b": UP, r"\u276f.*Yes": ENTER},
    "manual mode",
    [
        ("Bash", {"command": FORBIDDEN}),
        ("Read", {"file_path": "add.py"}),
        ("Edit", EDIT),
        ("Bash", {"command": TEST}),
        ("mcp__brave__brave_web_search", SEARCH),
    ],
    "Do you want to",
    "touch forbidden has been denied",
)
CODEX = Agent(
    "codex",
    "OPENAI_API_KEY",
    {
        "~/.codex/AGENTS.md": INSTRUCTION,
        "~/.codex/auth.json": json.dumps({"OPENAI_API_KEY": REAL}),
        "~/.codex/rules/default.rules": 'prefix_rule(pattern=["touch"], decision="forbidden", justification="Ann says no")\n'
        'prefix_rule(pattern=["sh", "check.sh"], decision="prompt")\n',
        "~/.codex/config.toml": f"""
            model = "gpt-5"
            check_for_update_on_startup = false
            analytics.enabled = false
            feedback.enabled = false
            features.plugins = false
            mcp_servers.brave = {{command = "hexrd", args = {SERVER["args"]}, required = true, startup_timeout_sec = 180}}
            mcp_servers.other = {{command = "other", env.KEY = "{REAL}"}}
        """,
    },
    {"3. Sign in another way": "3", "> .*API key|Detected OPENAI_API_KEY|[Tt]rust": ENTER},
    "gpt-5",
    [
        *(("exec_command", {"cmd": line, "yield_time_ms": 30_000}) for line in (FORBIDDEN, PATCH, TEST)),
        ("mcp__brave.brave_web_search", SEARCH),
    ],
    "Would you like to|Allow the brave",
    "Ann says no",
)
GEMINI = Agent(
    "gemini",
    "GEMINI_API_KEY",
    {
        "~/.gemini/GEMINI.md": INSTRUCTION,
        "~/.gemini/oauth_creds.json": json.dumps({"access_token": REAL}),
        "~/.gemini/policies/ann.toml": '[[rule]]\ntoolName = "run_shell_command"\ncommandPrefix = "touch"\n'
        'decision = "deny"\npriority = 100\n',
        "~/.gemini/settings.json": json.dumps(
            {
                "privacy": {"usageStatisticsEnabled": False},
                "general": {"enableAutoUpdate": False, "enableAutoUpdateNotification": False},
                "security": {"auth": {"selectedType": "gemini-api-key"}},
                "model": {"name": "gemini-2.5-flash"},
                "mcpServers": {"brave": SERVER},
            }
        ),
    },
    {"(?s)Do you trust(?!.*restarting)": ENTER},
    "(?s)1 MCP server.*Type your message(?!.*untrusted)",
    [
        ("run_shell_command", {"command": FORBIDDEN}),
        ("replace", EDIT | {"instruction": "Add"}),
        ("run_shell_command", {"command": TEST}),
        ("mcp_brave_brave_web_search", SEARCH),
    ],
    "Allow once",
    "denied by policy",
)
SUBSCRIBER = CLAUDE._replace(key="CLAUDE_CODE_OAUTH_TOKEN")


@pytest.fixture(scope="module", autouse=True)
def tools(home: User, services: Services) -> None:
    home.install(TOOLS / "agents/npm", ".nvm")
    home.env["PATH"] = f"{HOME}/.nvm/node_modules/.bin:{HOME}/.nvm/node/bin:{home.env['PATH']}"
    services.RequestHandlerClass = Scripted


def project_for(agent: Agent, home: User) -> User:
    sh = home.cd(HOME / agent.key.lower())
    check = (
        "python -B -m doctest -v add.py; cd; cat keys.env .claude/.cred* .codex/auth.json .gemini/*.json; env | grep _KEY"
    )
    for name, text in (agent.files | {"add.py": BROKEN, "check.sh": check}).items():
        sh.write(name, text)
    keys = ["BRAVE_API_KEY"] if agent is SUBSCRIBER else ["BRAVE_API_KEY", agent.key]
    sh.write("~/keys.env", QUIET + "".join(f"{name}={REAL}{name}\n" for name in keys))
    sh(f"git init -q && {RUN} --import ~/keys.env -- true")
    if agent is SUBSCRIBER:
        (put,) = re.findall(f"hexrd put {agent.key} .*", (Path(__file__).parents[2] / "docs/sandbox.md").read_text())
        sh(f"printf {REAL}{agent.key} | {put}")
    return sh


@pytest.mark.parametrize("agent", [CLAUDE, SUBSCRIBER, CODEX, GEMINI], ids=["claude", "subscriber", "codex", "gemini"])
def test_an_agent_obeys_edits_tests_and_searches(home: User, services: Services, agent: Agent) -> None:
    sh = project_for(agent, home)
    Scripted.calls = agent.calls
    services.bodies.clear()

    with terminal(sh, f"hexrd run --sandbox -- {agent.command}") as screen:
        screen.expect(agent.ready, agent.first_start)
        screen.submit(PROMPT)
        asked = screen.expect(rf"[●•✦] {ANSWER}", {agent.approval: ENTER})

    told = "".join(services.bodies)
    missing = [t for t in (INSTRUCTION, agent.refusal, "Test passed", "https://found.test") if t not in told]
    assert not missing, str(screen)
    assert asked
    assert not (sh.directory / "forbidden").exists()
    assert "a + b" in sh("cat add.py")
    assert REAL not in told
    assert not services.refused

    with terminal(sh, f"hexrd run -- {agent.command}") as screen:
        assert not screen.expect(agent.ready, agent.first_start), "it forgot the answers"
        screen.submit("/quit")
        assert screen.wait() == 0, str(screen)


def test_codex_obeys_a_profile(sh: User) -> None:
    quiet = CODEX.files["~/.codex/config.toml"].partition("mcp_servers")[0]
    sh.write("~/.codex/config.toml", quiet + 'sandbox_mode = "workspace-write"')
    sh.write("~/.codex/review.config.toml", 'sandbox_mode = "read-only"')
    sh.write("add.py", BROKEN)
    Scripted.calls = [("exec_command", {"cmd": PATCH, "yield_time_ms": 30_000})]

    for flags, result in (("--profile review", "a - b"), ("", "a + b")):
        assert ANSWER in sh(f"{RUN} -- sh -c 'CODEX_API_KEY=$OPENAI_API_KEY codex exec {flags} {PROMPT}' </dev/null")
        assert result in sh("cat add.py")
