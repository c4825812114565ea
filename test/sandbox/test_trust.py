"""What a program leaves behind is reported, and reaches no run outside until the user accepts it."""

import re

import pytest
from user import HOME, PLAIN, RUN, User

SHOW = "sh -c 'echo $COLOR,$SIZE'"
KEY = "sk-ant-api03-" + "Zq8vT3mN7xK2pL9wR4yB6cD1" * 3 + "Zq8vT3mN7xK2pL9wR4yB6AA"


def recommended(said: str) -> str:
    (command,) = re.findall(r"`(hexrd project accept [^`]+)`", said)
    return str(command)


def test_a_put_is_held_everywhere_until_it_is_accepted(sh: User) -> None:
    agent = f"dev/{sh.directory.name}"
    script = "printf red | hexrd rotate COLOR; printf 9 | hexrd put SIZE --scope other"
    assert f"{agent} put COLOR, SIZE (role other)\n" in sh.notices(f"{RUN} -- sh -ec '{script}'")
    assert sh(f"{RUN} -- {SHOW}") == "red,\n"
    assert "run this command outside" in sh(f"{RUN} -- hexrd project accept COLOR", code=2)
    assert "cannot get C:" in sh(f"{PLAIN} --env C=COLOR -- true", code=2)
    assert sh("hexrd get COLOR && hexrd project forget").startswith("red")
    away, run = sh.cd(HOME / "away"), f"hexrd run --as {agent}/other -- {SHOW}"
    assert away(run) == ",\n"
    away(recommended(away.notices(run)))
    assert away(run) == "red,9\n"
    away(f"printf 7 | hexrd run --as {agent} -- env -u HEXR_DEV_DIR hexrd put SIZE --scope other")  # as an SDK does
    assert away(run) == "red,7\n"


def test_a_put_steers_no_import(sh: User) -> None:
    sh(f"printf https://denied.test | {RUN} -- hexrd put ANTHROPIC_BASE_URL")
    sh.write("~/new.env", f"ANTHROPIC_API_KEY={KEY}\n")
    done = sh.attempt(f"{RUN} --import ~/new.env -- sh -c 'env; hexrd get ANTHROPIC_API_KEY'")
    assert "ANTHROPIC_API_KEY=" in done.stdout
    assert KEY not in done.stdout
    assert recommended(done.stderr).endswith(" ANTHROPIC_BASE_URL")


def test_a_killed_sandbox_beside_other_commands(sh: User) -> None:
    script = "echo ready; read x; printf 9 | hexrd put SIZE; echo {} >.mcp.json; echo written; read x"
    sh.start("run", f"{RUN} -- sh -c '{script}'")
    sh.expect("run", "ready")
    sh(f"{RUN} -- true && printf red | hexrd put COLOR && echo SIZE=1 >~/size.env")
    assert sh(f"{PLAIN} --import ~/size.env -- {SHOW}") == "red,1\n"
    sh.expect("run", "written", send="go")
    sh.kill("run")
    done = sh.attempt(f"hexrd run -- {SHOW}")
    assert done.stdout == "red,\n"
    assert "interrupted sandbox started: .mcp.json (new)." in done.stderr
    assert ".mcp.json" not in sh.notices("hexrd run -- true")


def test_a_put_is_held_if_the_cluster_is_down_at_exit(sh: User) -> None:
    sh.start("run", f"{RUN} -- sh -c 'printf red | hexrd put COLOR; read x'")
    sh.expect("run", "version 2")
    sh("hexrd dev stop")
    sh.expect("run", "could not check", send="go")
    assert sh.running["run"].wait() == 0
    assert sh(f"{PLAIN} -- {SHOW}") == ",\n"


def test_rollbacks_and_deletes(sh: User) -> None:
    sh("printf 1 | hexrd put SIZE && hexrd delete SIZE")
    script = "for n in COLOR COLOR A B; do printf red | hexrd put $n; done; hexrd delete A; hexrd destroy B --all"
    said = sh.notices(f"{RUN} -- sh -ec '{script}; hexrd undelete SIZE'")
    assert "put A, B, COLOR; deleted A; undeleted SIZE; destroyed B\n" in said
    sh("hexrd rollback COLOR && hexrd undelete A")
    assert recommended(sh.notices(f"{PLAIN} -- true")).endswith(" A COLOR SIZE")
    sh(f"hexrd rollback COLOR --version 1 && {RUN} -- hexrd delete COLOR && hexrd undelete COLOR")
    assert sh(f"{PLAIN} -- {SHOW}") == "teal,\n"


def test_an_edited_role_needs_as_once(sh: User) -> None:
    agent = f"dev/{sh.directory.name}"
    for role, ids in ((', role="a"', f"{agent}/a"), (', role="b"', f"{agent}/b"), ("", agent)):
        decorator = f'@hexr_agent(name="{sh.directory.name}", tenant="dev"{role})'
        sh.write("agent.py", f"{decorator}\ndef main(): pass\n")
        assert f"--as {ids} once" in sh("hexrd run -- true agent.py", code=2)
        sh(f"hexrd run --as {ids} -- true agent.py && hexrd run -- true agent.py")


@pytest.mark.parametrize("flags", ["", "--only COLOR", "--as dev/helper"])
def test_an_edited_role_needs_as_in_a_worktree(sh: User, flags: str) -> None:
    name = f"new-{sh.directory.name}"
    new, tree = sh.cd(HOME / name), sh.cd(HOME / f"{name}-tree")
    new("git init -q && hexrd run --import ~/shop.env -- true && hexrd project allow --write .git")
    new.write("edit", f'@hexr_agent(name="{name}", tenant="dev", role="admin")\ndef main(): pass\n')
    new(f"hexrd run {flags} -- cp edit agent.py && git add . && git commit -qm edit && git worktree add -q {tree.directory}")
    assert "may have edited its roles" in tree("hexrd run -- true agent.py", code=2)
    assert f"--as dev/{name}/admin once" in tree(f"hexrd project link dev/{name} && hexrd run -- true agent.py", code=2)
    tree(f"hexrd run --as dev/{name}/admin -- true agent.py && hexrd run -- true agent.py")


def test_an_agents_first_sandbox_confirms_its_roles(sh: User) -> None:
    new = sh.cd(HOME / f"new-{sh.directory.name}")
    new.write("agent.py", f'@hexr_agent(name="{new.directory.name}", tenant="dev", role="a")\ndef main(): pass\n')
    assert "/a, as declared" in new.notices(f"{RUN} --import ~/shop.env -- true agent.py && hexrd run -- true agent.py")


def test_each_agent_has_its_own_home(sh: User) -> None:
    sh(f"{RUN} -- touch ~/first && {RUN} --as dev/second -- sh -c 'test ! -e ~/first && touch ~/second'")
    sh(f"hexrd dev exec dev/second -- {RUN} -- test -e ~/second")
    sh(f"{RUN} -- test -e ~/first -a ! -e ~/second")


def test_changed_settings_are_named(sh: User) -> None:
    for name in (".claude/same", ".claude/local.json", ".vscode/tasks.json", "conf/config.toml"):
        sh.write(name, "1")
    sh("ln -s conf .codex")
    script = (
        "printf 1 >.claude/same; printf 2 | tee .claude/local.json .codex/config.toml; rm .vscode/*; "
        "mkdir -p apps/web/.gemini; mkfifo apps/web/.gemini/pipe"
    )
    changed = ".claude/local.json, .vscode/tasks.json (removed), apps/web/.gemini/pipe (new), conf/config.toml"
    assert f"sandbox ran: {changed}. " in sh.notices(f"{RUN} -- sh -ec '{script}'")
    assert "settings changed" not in sh.notices(f"{RUN} -- true")


def test_changed_dotenv_files_are_named(sh: User) -> None:
    sh("echo A=1 | tee .env same.env && mkdir -p api/.env")
    script = "echo BASH_ENV=x | tee .env api/.env.local api/.env/pyvenv.cfg"
    assert "sandbox ran: .env, api/.env.local (new). " in sh.notices(f"{RUN} -- sh -ec '{script}'")


def test_a_key_is_found_however_it_was_stored(sh: User) -> None:
    for command, n in (("put K --broker openai", 1), ("put K", 2), ("rollback K", 1), ("rotate K", 3)):
        sh(f"printf sk-left-{n} | hexrd {command} && echo X=sk-left-{n} >.env")
        assert "hidden K in" in sh(f"{RUN} -- true", code=2)


def test_a_key_without_a_receipt_is_found_by_its_name(sh: User) -> None:
    sdk = "hexrd dev exec /hexr/provisioner/dev/ann -- env -u HEXR_DEV_DIR hexrd"
    sh(f"printf sk-left-1 | {sdk} put K --broker anthropic --agent dev/{sh.directory.name}")
    for line, warns in (("K=", False), ("K=hexr~K", False), ("# ANTHROPIC_API_KEY=sk-left-1", True), ("K=sk-left-1", True)):
        sh.write("api/.env", line)
        assert ("may hold the hidden K." in sh.notices(f"{RUN} -- true")) == warns, line
    sh("printf sk-left-2 | hexrd put K")
    assert "may hold" not in sh.notices(f"{RUN} -- true")


def test_an_sdks_put_is_held_only_until_the_last_sandbox_exits(sh: User) -> None:
    sdk = f"hexrd dev exec dev/{sh.directory.name} -- env -u HEXR_DEV_DIR hexrd"
    sh.start("run", f"{RUN} -- sh -c 'echo ready; read x'")
    sh.expect("run", "ready")
    sh(f"{RUN} -- true && printf red | {sdk} put COLOR")
    sh.expect("run", "put COLOR", send="go")
    sh(f"printf 9 | {sdk} put SIZE && {RUN} -- true")
    assert sh(f"{PLAIN} -- {SHOW}") == ",9\n"
