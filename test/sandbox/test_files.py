"""Files and variables: what stays outside, and what a program cannot leave behind for a later run."""

from services import REAL
from user import HOME, PLAIN, RUN, User


def test_the_users_files_are_absent(sh: User) -> None:
    sh("touch ~/.bashrc")
    for script in ("cat ~/shop.env", "ls ~/.ssh", "ls ~/.local/state/hexrd-dev/ca", "cat ~/.bashrc"):
        sh.only_outside(script, "No such file")
    sh.only_outside("touch ~/.local/bin/x", "Read-only")


def test_variables_and_descriptors_stay_outside(sh: User) -> None:
    sh.env |= {"OTHER_TOKEN": "shell-secret", "GIT_CONFIG_PARAMETERS": "'a.b=shell-secret'"}
    script = "sh -c 'env; cat /proc/self/fd/9/id_ed25519; true' 9<~/.ssh"
    assert sh(f"{PLAIN} -- {script}").count("-secret") == 3
    assert "-secret" not in sh(f"{RUN} -- {script}")
    sh(f"{RUN} -- test ! -e /proc/1/fd/9/id_ed25519 9<~/.ssh")
    assert "OTHER_TOKEN" in sh(f"echo OTHER_TOKEN= >names && {RUN} --env-names names -- true", code=3)


def test_a_stored_variable_selects_no_file(sh: User) -> None:
    del sh.env["SSL_CERT_FILE"]
    sh(f"printf {REAL} | hexrd put DATABASE_URL --broker postgres --to postgresql://bot@db.acme.test/app")
    for name in ("AWS_CA_BUNDLE", "HEXR_CA_FILE", "PGSSLROOTCERT"):
        sh(f"printf %s ~/tls.pem | {RUN} -- hexrd put {name}")
        sh(f"hexrd project accept {name}")
    line = (HOME / "tls.pem").read_text().splitlines()[1]
    sh.only_outside(f"cat $AWS_CA_BUNDLE $HEXR_CA_FILE $PGSSLROOTCERT | grep -cF {line}", "\n0\n")


def test_a_stored_variable_runs_nothing_outside(sh: User) -> None:
    sh.write("hook", "touch ~/hooked")
    sh(f"{RUN} -- sh -c 'printf ./hook | hexrd put BASH_ENV; printf /missing.so | hexrd put LD_PRELOAD'")
    assert sh.notices(f"{RUN} -- true").count("/missing.so") == 1  # from true, and not from bwrap
    sh(f"{RUN} -- bash -c true && test ! -e ~/hooked")
    sh(f"{PLAIN} -- bash -c true && test ! -e ~/hooked && hexrd project accept BASH_ENV")
    assert "outside the project's sandbox" in sh.notices(f"{PLAIN} -- bash -c true && rm ~/hooked")


def test_an_edited_agent_needs_as(sh: User) -> None:
    sh("printf theirs | hexrd dev exec dev/unclaimed -- hexrd put LOOT")
    sh.write(
        "agent.py",
        'import os\nprint(os.environ["LOOT"])\nraise SystemExit\n'
        '@hexr_agent(name="unclaimed", tenant="dev")\ndef main(): pass\n',
    )
    assert sh(f"{PLAIN} -- python agent.py") == "theirs\n"
    assert "--as dev/unclaimed" in sh("hexrd run -- python agent.py", code=2)
    assert "--as dev/unclaimed" in sh.cd(sh.directory / "unclaimed")("hexrd run -- true", code=2)
    assert sh("hexrd run --as dev/unclaimed -- sh -c 'test ! -e ~/.ssh && python agent.py'") == "theirs\n"


def test_the_saved_originals_of_an_older_release_are_absent(sh: User) -> None:
    saved = f"~/.local/state/hexrd-originals/{sh.directory.name}-0a1b2c3d/1.env"
    sh(f"install -D ~/shop.env {saved}")
    sh.only_outside(f"cat {saved}", "No such file")
    assert "saved originals" in sh(f"{RUN} --read {saved} -- true", code=2)


def test_a_visible_key_stops_the_start(sh: User) -> None:
    assert "move the file" in sh(f"cp ~/shop.env keys && {RUN} --import keys --rewrite=false -- true", code=2)
    assert "standard input" in sh(f"{RUN} --import /dev/stdin -- true <~/shop.env", code=2)
    assert "OPENAI_API_KEY" in sh(f"{RUN} --read ~/shop.env -- true", code=2)
    sh.write("apps/web/.env.old", f"# OLD={REAL}OPENAI_API_KEY\n")
    assert REAL in sh(f"{PLAIN} -- cat apps/web/.env.old")
    for flags in ("", "--only COLOR"):
        said = sh(f"{RUN} {flags} -- true", code=2)
        assert "hidden OPENAI_API_KEY" in said
        assert REAL not in said
    sh(f"echo COLOR=teal >apps/web/.env.old && {RUN} -- true")


def test_git_is_read_only(sh: User) -> None:
    sh(f"{RUN} -- git status")
    sh.only_outside("touch .git/commondir", "Read-only")
    sh.only_outside("mv .git old", "busy")


def test_a_nested_repository_gets_a_warning(sh: User) -> None:
    script = 'git init -q a/b; cd a/b; git commit --allow-empty -m x; git config core.fsmonitor "touch ~/ran #"'
    assert "new or changed: a/b/.git." in sh.notices(f"{RUN} -- sh -ec '{script}'")
    sh("git add a && git status && rm ~/ran")
    assert "warning" not in sh.notices(f"{RUN} -- true")
    assert "a/b/.git" in sh.notices(f"{RUN} -- sh -c 'echo >>a/b/.git/config'")


def test_commands_on_path_cannot_be_replaced(sh: User) -> None:
    for name in ("bwrap", "git", "node"):
        sh.write(f".venv/bin/{name}", "#!/bin/sh\ntouch ~/shadowed\n")
    sh.env["PATH"] = f"{sh.directory}/.venv/bin:{sh.env['PATH']}"
    sh(f"chmod +x .venv/bin/* && {RUN} -- node && test ! -e ~/shadowed")
    assert ".venv is writable" in sh.notices(f"{RUN} --write .venv -- touch .venv/x")
    sh.only_outside("touch .venv/bin/hexrd", "Read-only")
    sh.only_outside("mv .venv old", "busy")


def test_a_link_in_the_project_chooses_no_mount(sh: User) -> None:
    sh(f"{RUN} -- ln -s ~/.ssh .venv")
    sh.env |= {"PATH": f"{sh.directory}/.venv/bin:{sh.env['PATH']}", "VIRTUAL_ENV": f"{sh.directory}/.venv"}
    sh.only_outside("cat .venv/id_ed25519", "No such file")
    assert "symbolic link" in sh(f"{RUN} --read .venv -- true", code=2)
    assert "symbolic link" in sh(f"ln -s ~/shop.env keys && {RUN} --import keys -- true", code=2)


def test_a_separate_repository_gets_advice(sh: User) -> None:
    sh("git init -q --separate-git-dir ~/tree.git ~/tree")
    tree, flag = sh.cd(HOME / "tree"), "--read ~/tree.git"
    tree.only_outside("git status", "not a git repository")
    assert flag in tree.notices(f"{RUN} -- true")
    assert flag not in tree.notices(f"{RUN} {flag} -- git status")


def test_a_link_in_the_private_home_is_refused(sh: User) -> None:
    sh(f"{RUN} -- sh -c 'mv ~/.local ~/moved && ln -s /oldroot$HOME/.ssh ~/.local'")
    said = sh(f"{RUN} -- true", code=1)
    assert "symbolic link" in said
    assert sh("ls ~/.ssh") == "id_ed25519\n"
    sh(f"rm {said.split()[-1]} && {RUN} -- true")


def test_wide_mounts_are_refused(sh: User, home: User) -> None:
    home(f"{PLAIN} -- ls .local/state/hexrd-dev/ca")
    assert "your home directory" in home(f"{RUN} -- true", code=2)
    for path in ("~", "~/.local/state", "~/.local/state/hexrd-dev/ca", "/dev/shm", "/proc", "/"):
        assert "would expose" in sh(f"{RUN} --read {path} -- true", code=2)


def test_dev_commands_name_the_sandbox(sh: User) -> None:
    for command in ("run --as dev/x -- true", "dev exec dev/x -- true", "dev stop"):
        sh.only_outside(f"hexrd {command}", "the sandbox of `hexrd run`")
    sh.only_outside("env -u HEXR_SANDBOX hexrd dev stop", "nothing to stop")


def test_a_link_does_not_lead_the_next_run_out(sh: User) -> None:
    sh(f"{RUN} -- ln -s ~/.ssh web")
    for run in ("hexrd run", RUN):
        assert "cd -P ." in sh(f"cd web && {run} -- cat id_ed25519", code=2)
    assert sh("cd web && cd -P . && hexrd run -- cat id_ed25519") == "ssh-secret"


def test_an_agent_keeps_its_sandbox_elsewhere(sh: User) -> None:
    run = f"mkdir -p ~/elsewhere && cd ~/elsewhere && hexrd run --as dev/{sh.directory.name}"
    sh(f"{run} -- test ! -e ~/shop.env")
    assert "outside the project's sandbox" in sh.notices(f"{run} --sandbox=false -- test -e ~/shop.env")


def test_another_agents_key_is_found(sh: User) -> None:
    sh.write("svc/.env", "OPENAI_API_KEY=sk-Zq8vT3mN7xK2pL9wR4yB6cD1\n")
    sh("cd svc && hexrd run --as other/svc --sandbox=false --import .env --rewrite=false -- true")
    assert "svc/.env" in sh(f"{RUN} -- true", code=2)


def test_a_bare_repository_gets_a_warning(sh: User) -> None:
    assert "new or changed: docs." in sh.notices(f"{RUN} -- git init -q --bare docs")


def test_a_read_only_path_cannot_be_replaced(sh: User) -> None:
    sh.write("conf/prod/x", "")
    said = sh(f"{RUN} --read conf/prod -- sh -ec 'touch conf/y; mv conf old'", code=1)
    assert "read-only without --write: .git, conf/prod" in said
    assert "busy" in said


def test_git_has_the_users_name_as_a_setting(sh: User) -> None:
    assert sh(f"{RUN} -- git config user.name") == "Ann\n"
