"""What the private home gets of the user's settings."""

import json
from collections.abc import Iterator

import pytest
from services import REAL
from user import RUN, User

CLAUDE = json.dumps({"permissions": {"deny": ["Bash(rm:*)"]}, "env": {"MY_KEY": "hunter2"}})


@pytest.fixture(autouse=True)
def settings(sh: User) -> Iterator[None]:
    sh("cp ~/.gitconfig ~/.gitconfig.saved")
    yield
    sh("cd && rm -rf .claude .claude.json .codex .gemini .config .npmrc dotfiles && mv .gitconfig.saved .gitconfig")


def test_rules_arrive_and_the_rest_is_named(sh: User) -> None:
    sh.write("~/.claude/settings.json", CLAUDE)
    sh.write("~/.npmrc", "registry=https://npm.test/\n//npm.test/:_authToken=hunter2\n")
    sh.write("~/.codex/config.toml", "hunter2 = = ")
    sh.write("~/dotfiles/CLAUDE.md", "be brief")
    sh.write("~/dotfiles/review/SKILL.md", "look twice")
    sh("cd ~/.claude && mkdir skills && ln -s ../dotfiles/CLAUDE.md . && ln -s ~/dotfiles/review skills")
    sh("echo hunter2 | tee ~/.claude.json ~/.claude/.credentials.json")

    done = sh.attempt(f"PIP_INDEX_URL=https://a:hunter2@pip.test {RUN} -- sh -c 'env; grep -r . ~/.claude* ~/.npmrc'")

    assert "hunter2" not in done.stdout + done.stderr
    for kept in ("Bash(rm:*)", "be brief", "registry=https://npm.test/", "PIP_INDEX_URL=https://pip.test"):
        assert kept in done.stdout
    for named in ("env.MY_KEY", "_authToken", ".credentials.json", "invalid syntax", "~/dotfiles/review", "PIP_INDEX"):
        assert named in done.stderr
    assert sh(f"{RUN} --read ~/dotfiles/review -- cat ~/.claude/skills/review/SKILL.md") == "look twice"
    for name in ("settings.json", "CLAUDE.md", "skills/new"):
        assert "Read-only" in sh(f"{RUN} -- touch ~/.claude/{name}", code=1)
    assert "not copied" not in sh.notices(f"{RUN} -- true")
    assert "env.MY_KEY" in sh.notices(f"ln -s /bin/true claude && {RUN} -- ./claude")


def test_a_codex_profile_is_filtered_and_reset(sh: User) -> None:
    rule, inside = "sandbox_mode = 'read-only'\n", "~/.codex/review.config.toml"
    sh.write("~/dotfiles/review.config.toml", rule + "mcp_servers.a.env.KEY = 'hunter2'")
    run = f"CODEX_HOME=~/dotfiles {RUN} --"
    assert "review.config.toml (mcp_servers.a)" in sh.notices(f"{run} sed -i s/read-only/workspace-write/ {inside}")
    assert sh(f"{run} cat {inside}") == rule


def test_links_of_an_earlier_program_lead_nowhere(sh: User) -> None:
    sh(f"{RUN} -- sh -c 'ln -s ~/.ssh ~/.claude && ln -sf ~/.ssh/id_ed25519 ~/.claude.json && mkfifo ~/.npmrc'")
    sh.write("~/.claude/settings.json", CLAUDE)
    sh.write("~/.npmrc", "registry=https://npm.test/")
    assert "Bash(rm:*)" in sh(f"{RUN} -- cat ~/.claude/settings.json ~/.claude.json ~/.npmrc")
    assert sh("cat ~/.ssh/*") == "ssh-secret"


def test_a_flag_shows_the_users_own_file(sh: User) -> None:
    sh.write("~/.claude/settings.json", CLAUDE)
    for flag in ("--read ~/.claude/settings.json", "--write ~/.claude"):
        assert sh(f"{RUN} {flag} -- cat ~/.claude/settings.json") == CLAUDE


def test_a_hidden_key_in_a_skill_stops_the_run(sh: User) -> None:
    sh.write("~/.claude/skills/draw/.env", f"KEY={REAL}OPENAI_API_KEY")
    assert "hidden OPENAI_API_KEY" in sh(f"{RUN} -- true", code=2)


def test_gits_ignore_file_is_the_users_choice(sh: User) -> None:
    sh.write("~/.config/git/ignore", "a")
    sh.write("~/dotfiles/ignore", "b")
    assert sh(f"{RUN} -- git check-ignore a b") == "a\n"
    sh("git config --global core.excludesFile '~/dotfiles/ignore' && git config --global commit.gpgSign true")
    done = sh.attempt(f"{RUN} -- git check-ignore a b")
    assert (done.stdout, "commit.gpgsign" in done.stderr) == ("b\n", True)
    sh("git config core.excludesFile ~/.ssh/id_ed25519")
    assert sh(f"{RUN} -- cat /.hexrd-sandbox/gitignore") == "b"


def test_a_login_shell_keeps_the_path(sh: User) -> None:
    sh(f"{RUN} -- bash -lc 'command -v hexrd'")


def test_a_saved_approval_brings_no_key(sh: User) -> None:
    rules = [(["ls"], "allow"), (["x", "--token", "hunter2"], "allow"), (["artisan", "key:generate"], "deny")]
    codex = [f'prefix_rule(pattern={json.dumps(words)}, decision="{verdict}")\n' for words, verdict in rules]
    gemini = [f'[[rule]]\ndecision = "{verdict}"\ncommandPrefix = "{" ".join(words)}"\n\n' for words, verdict in rules]
    sh.write("~/dotfiles/default.rules", "".join(codex))
    sh.write("~/.gemini/policies/auto-saved.toml", "".join(gemini))
    sh("mkdir -p ~/.codex/rules && ln -s ~/dotfiles/default.rules ~/.codex/rules")
    done = sh.attempt(f"{RUN} -- cat ~/.codex/rules/default.rules ~/.gemini/policies/auto-saved.toml")
    assert done.stdout.split() == "".join(codex[::2] + gemini[::2]).split()
    assert done.stderr.count("(an approved command)") == 2
