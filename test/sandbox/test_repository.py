"""Worktrees, monorepos and git's hooks."""

from pathlib import Path

import pytest
from services import REAL
from user import PLAIN, RUN, User

CONFINED = "hexrd run -- test ! -e ~/.ssh"
COMMIT = "hexrd run -- sh -ec 'echo more >>file; git commit -qam more'"


def worktree(sh: User, suffix: str = "tree") -> User:
    sh(f"git worktree add -q {sh.directory}-{suffix}")
    return sh.cd(Path(f"{sh.directory}-{suffix}"))


@pytest.fixture
def web(sh: User) -> User:
    """The only project of a monorepo."""
    sh.write("apps/web/file", "1\n")
    sh("git add . && git commit -qm web && hexrd project forget")
    web = sh.cd(sh.directory / "apps/web")
    web(f"{RUN} --import ~/shop.env -- true")
    return web


def test_a_worktree_has_the_projects_sandbox(sh: User) -> None:
    tree = worktree(sh)
    assert "also applies here" in tree.notices(CONFINED)
    tree(f"hexrd run -- git status && ! {COMMIT}")
    sh("mkdir build && hexrd project allow --write .git --write build")
    assert "do not exist: --write build" in tree.notices(COMMIT)
    tree.only_outside("touch .git", "Read-only")
    tree.only_outside(f"cat {sh.directory}/file", "No such file")
    tree(f"hexrd project link dev/{sh.directory.name} && {CONFINED} && {COMMIT}")


def test_a_moved_worktree_has_the_sandbox_without_its_flags(sh: User) -> None:
    sh(f"hexrd project allow --write .git && mv {worktree(sh).directory} {sh.directory}-moved")
    moved = sh.cd(Path(f"{sh.directory}-moved"))
    assert "`git worktree repair`" in moved.notices(CONFINED)
    moved(f"hexrd run -- test ! -e {sh.directory}/.git && git worktree repair && {COMMIT}")


def test_an_earlier_link_has_the_sandbox_until_it_declines(sh: User) -> None:
    sh(f"{PLAIN} --import /dev/null -- true")
    linked = sh.cd(Path(f"{sh.directory}-linked"))
    linked(f"hexrd project link dev/{sh.directory.name} && ! {CONFINED}")
    sh(f"{RUN} --import /dev/null -- true")
    for other in (linked, worktree(sh)):
        other(f"{CONFINED} && {PLAIN} --import /dev/null -- true")
        other("hexrd run --import /dev/null -- true && hexrd run -- test -e ~/.ssh")
    sh(CONFINED)


def test_prune_keeps_the_other_worktrees(sh: User) -> None:
    trees = [sh, worktree(sh, "a"), worktree(sh, "b")]
    sh(f"git worktree add -q /dev/shm/far && rm -r {worktree(sh, 'gone').directory}")
    for tree in trees:
        tree(f"{RUN} --write .git -- sh -ec 'git worktree prune; git -c gc.worktreePruneExpire=now gc -q'")
    for tree in trees:
        tree("git status")
    sh("git worktree remove /dev/shm/far")
    assert "gone" not in sh("git worktree list")
    sh(f"{RUN} --write .git -- sh -ec 'git worktree add -q /tmp/own; git worktree remove /tmp/own'")


def test_prune_keeps_a_worktree_that_is_added_meanwhile(sh: User) -> None:
    script = "echo ready; until test -e $PWD-tree/.git; do sleep 0.1; done; git worktree prune; echo pruned"
    sh.start("run", f"{RUN} --write .git -- sh -ec '{script}'")
    sh.expect("run", "ready")
    tree = worktree(sh)
    sh.expect("run", "pruned")
    tree("git status")


def test_a_subdirectory_commits_only_with_its_repository(web: User) -> None:
    assert "add --read ../.." in web(f"{RUN} --write ../../.git -- git commit -am x", code=2)
    assert "add --read ../.." in web("hexrd project allow --write ../../.git", code=2)
    web(web.notices(CONFINED).split("`")[1])
    assert "--read" not in web.notices(f"hexrd project allow --write ../../.git && {COMMIT}")
    assert web("git show --format= --name-status") == "M\tapps/web/file\n"
    web.only_outside("touch ../../file", "Read-only")


def test_a_subdirectory_of_a_worktree(sh: User, web: User) -> None:
    other = sh.cd(worktree(sh).directory / "apps/web")
    assert "add --read ../.." in other(f"{RUN} --write ../../.git -- true", code=2)
    other("hexrd project allow --read ../.. --write ../../.git")
    for app in (web, other):
        assert app(f"{COMMIT} && git show --format= --name-status") == "M\tapps/web/file\n"
    other(f"hexrd run -- git init -q && {CONFINED}")


def test_a_shown_repository_is_searched_for_keys(sh: User, web: User) -> None:
    sh.write("services/billing/api/config/.env", f"KEY={REAL}OPENAI_API_KEY\n")
    web(CONFINED)
    assert "hidden OPENAI_API_KEY" in web(f"{RUN} --read ../.. -- true", code=2)


def test_the_home_directory_is_never_advised(sh: User) -> None:
    sh("mv .git ~")
    try:
        assert "--read" not in sh.notices(CONFINED)
        assert "commit outside" in sh(f"{RUN} --write ~/.git -- true", code=2)
    finally:
        sh("mv ~/.git .")


def test_huskys_hooks_are_read_only(sh: User) -> None:
    sh("mkdir -p .husky/_ && git config core.hooksPath .husky/_")
    for tree in (sh, worktree(sh)):
        tree.only_outside("mkdir -p .husky/_; touch .husky/_/pre-commit", "Read-only")
    sh.only_outside("touch .husky/pre-push", "Read-only")
    for path in (".git", ".husky", ".husky/_"):
        said = sh.notices(f"{RUN} --write {path} -- sh -c 'echo >>.husky/_/pre-commit'")
        assert "ran: .husky/_/pre-commit." in said
    assert "changed" not in sh.notices(f"{RUN} --write .git -- touch .husky/_/pre-commit")
    sh.only_outside("mv .husky old", "busy")


def test_hooks_in_a_subdirectory_cannot_be_replaced(web: User) -> None:
    web("git config core.hooksPath apps/web/tools/hooks")
    web.only_outside("touch tools/hooks/pre-commit", "Read-only")
    web.only_outside("mv tools old", "busy")


def test_linked_hooks(sh: User) -> None:
    sh("mv .git/hooks hooks && ln -s ../hooks .git/hooks && ln -s ../file hooks/pre-push")
    sh.only_outside("touch hooks/pre-commit", "Read-only")
    assert "ran: file." in sh.notices(f"{RUN} -- chmod +x file")
    sh("ln -s hooks link && git config core.hooksPath link")
    assert "link. Check" in sh.notices(f"{RUN} -- ln -sfn ~/.ssh link")
    sh(CONFINED)
