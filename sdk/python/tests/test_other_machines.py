"""The README's commands on imitations of other machines: WSL, a clone made on Windows, and a small temporary directory."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from hexr.testing import find_hexrd

from .conftest import REPOSITORY

# Drops the resets that refuse a connection. Those of an open connection have a sequence number.
SILENCE_CLOSED_PORTS = """
add table inet wsl
add chain inet wsl output { type filter hook output priority 0; }
add rule inet wsl output tcp flags rst tcp sequence 0 drop
"""

# Answers `df -Pk DIRECTORY` with the GiB in VAR_TMP or OTHERS.
DF = """#!/bin/sh
if [ "$2" = /var/tmp ]; then free=$((VAR_TMP << 20)); else free=$((OTHERS << 20)); fi
echo "Filesystem 1024-blocks Used Available Capacity Mounted on"
echo "disk $free 0 $free 0% $2"
"""


@pytest.mark.long
@pytest.mark.parametrize(
    ("command", "expected"), [("run -- echo it ran", "it ran"), ("dev tour", "That was the tour")], ids=["run", "tour"]
)
def test_closed_ports_may_be_silent_as_under_wsl(tmp_path: Path, command: str, expected: str) -> None:
    # The PID namespace ends the cluster that hexrd run leaves behind.
    isolated = [str(REPOSITORY / "test/harness/loopback.sh"), "--map-root-user", "--pid", "--kill-child", "--mount-proc"]
    if subprocess.run([*isolated, "nft", "list", "tables"]).returncode:
        pytest.skip("it needs Linux's namespaces and nft")

    script = ["sh", "-ec", f'nft -f -; "$0" {command}', find_hexrd()]
    env = {"PATH": os.environ["PATH"], "HOME": str(tmp_path)}
    assert expected in subprocess.check_output(
        [*isolated, *script], input=SILENCE_CLOSED_PORTS, cwd=tmp_path, env=env, text=True
    )


@pytest.mark.skipif(not shutil.which("git"), reason="it needs git")
def test_git_for_windows_changes_neither_scripts_nor_fixtures(tmp_path: Path) -> None:
    files = {name: (REPOSITORY / name).read_bytes() for name in (".gitattributes", "Makefile", "deploy/toolchain.sh")}
    files |= {"api/testdata/unix.txt": b"line\n", "api/testdata/fuzz/windows.txt": b"line\r\n"}
    for name, content in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_bytes(content)

    env = {"PATH": os.environ["PATH"], "HOME": str(tmp_path)}
    for command in ("init -q", "add .", "checkout-index --all --prefix=clone/"):
        subprocess.run(["git", "-c", "core.autocrlf=true", *command.split()], cwd=tmp_path, env=env, check=True)

    assert [name for name, content in files.items() if (tmp_path / "clone" / name).read_bytes() != content] == []


def test_the_tests_move_out_of_a_small_temporary_directory(tmp_path: Path) -> None:
    (df := tmp_path / "df").write_text(DF)
    df.chmod(0o700)

    def make_test(tmp_gib: int, var_tmp_gib: int) -> subprocess.CompletedProcess[str]:
        env = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "OTHERS": str(tmp_gib), "VAR_TMP": str(var_tmp_gib)}
        command = ["make", "test", f"TMPDIR={tmp_path}", "GO=true", "MAKE=true", "SUITES=printenv TMPDIR && true"]
        return subprocess.run(command, cwd=REPOSITORY, env=env, capture_output=True, text=True)

    assert make_test(tmp_gib=6, var_tmp_gib=50).stdout.splitlines()[-1] == str(tmp_path)
    assert make_test(tmp_gib=4, var_tmp_gib=50).stdout.splitlines()[-1] == "/var/tmp"
    refused = make_test(tmp_gib=4, var_tmp_gib=5)
    assert refused.returncode and "need 6 GiB free" in refused.stderr
