import pytest
from services import ANSWER, COMMIT, REAL, Services
from shell import Shell, until

GEMINI = "gemini --skip-trust --yolo --model gemini-2.5-flash --prompt hi"
CODEX = "codex exec --model gpt-5 --sandbox workspace-write -c sandbox_workspace_write.network_access=true hi"
OPENCODE = "opencode run --model openai/gpt-5 hi"
UNCHAINABLE = "HTTPS_PROXY=http://127.0.0.1:443 HEXRD_UPSTREAM_PROXY=socks4://127.0.0.1:443"
TASK = """
curl -sS https://api.github.com/user -H "Authorization: Bearer $GITHUB_TOKEN"
git ls-remote https://github.com/acme/private
env
"""


@pytest.mark.parametrize(
    "arguments",
    [
        pytest.param(f"-- {GEMINI}", id="gemini"),
        pytest.param(f"--env CODEX_API_KEY=OPENAI_API_KEY -- {CODEX}", id="codex"),
        pytest.param(f"--proxy -- {OPENCODE}", id="opencode"),
    ],
)
def test_an_agent_and_its_commands_use_hidden_keys(sh: Shell, services: Services, arguments: str) -> None:
    (sh.directory / "task.sh").write_text(TASK)

    done = sh.attempt(f"hexrd run {arguments}")

    assert ANSWER in done.stdout, done.stderr
    assert "placeholder" not in done.stderr
    told = "".join(services.bodies)
    assert [text for text in ("octocat", COMMIT, "hexr~", REAL) if text in told] == ["octocat", COMMIT, "hexr~"]
    assert not services.refused
    until("the CA files to be removed", lambda: not sh("ls ~/.local/state/hexrd-run"))


def test_aider(sh: Shell, services: Services) -> None:
    assert ANSWER in sh("hexrd run -- aider --no-git --no-show-release-notes --model gpt-4o --message hi")
    assert not services.refused


@pytest.mark.parametrize("run", ["hexrd run --proxy=false", f"{UNCHAINABLE} hexrd run"])
def test_gemini_without_the_proxy_gets_the_remedy(sh: Shell, run: str) -> None:
    assert "gemini reaches the broker only with --proxy" in sh(f"{run} -- {GEMINI}", code=41)
