"""What the Makefile does on other machines: it chooses a Go that works, and a time limit reports and cleans up."""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from .conftest import REPOSITORY
from .test_rotation import eventually

# Reports a version as go does, and prints the version that it would build with.
GO = """#!/bin/sh
case $GOTOOLCHAIN in go*) VERSION=$GOTOOLCHAIN; esac
case $* in "env GOVERSION" | build*) echo "$VERSION";; "env GOTOOLCHAIN") echo "$GOTOOLCHAIN"; esac
"""

SUITE = """
import pathlib, subprocess, time
from hexr.testing import find_hexrd

def test_that_fails():
    assert "this" == "that"

def test_that_hangs():
    subprocess.run([find_hexrd(), "run", "--", "true"], check=True)  # leaves a detached cluster
    pathlib.Path("hangs").touch()
    time.sleep(600)
"""


def test_a_go_that_is_too_new_is_replaced_or_refused(tmp_path: Path) -> None:
    (go := tmp_path / "go").write_text(GO)
    go.chmod(0o700)
    swiss = subprocess.check_output(["go", "list", "-f", "{{.Dir}}", "github.com/cockroachdb/swiss"], cwd=REPOSITORY)
    (limit,) = re.findall(r"//go:build .*!go1\.(\d+)", Path(swiss.decode().strip(), "runtime_go1.20.go").read_text())
    newest, too_new = f"go1.{int(limit) - 1}.3", f"go1.{limit}rc1"

    def build(version: str, toolchain: str) -> subprocess.CompletedProcess[str]:
        env = {"PATH": os.environ["PATH"], "VERSION": version, "GOTOOLCHAIN": toolchain}
        return subprocess.run(["make", "-s", "build", f"GO={go}"], cwd=REPOSITORY, env=env, capture_output=True, text=True)

    assert build(newest, "auto").stdout == f"{newest}\n"
    refused = build(too_new, "local")
    assert refused.returncode and not refused.stdout
    (advised,) = re.findall(r"GOTOOLCHAIN=([\w.]+)", refused.stderr)
    assert build(too_new, advised).stdout == build(too_new, "auto").stdout == f"{advised}\n"


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux lets a process adopt orphans")
def test_the_time_limit_prints_failures_and_leaves_no_cluster(tmp_path: Path) -> None:
    (tmp_path / "test_it.py").write_text(SUITE)
    env = {name: os.environ[name] for name in ("PATH", "HEXRD_BIN")} | {"HOME": str(tmp_path)}
    env |= {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_PLUGINS": "xdist.plugin"}  # the others load slowly
    command = [sys.executable, REPOSITORY / "test/harness/bound.py", "240", sys.executable, "-m", "pytest", "-q", "-n1"]
    with subprocess.Popen(command, cwd=tmp_path, env=env, stdout=subprocess.PIPE, text=True) as bound:
        eventually((tmp_path / "hangs").exists)
        bound.send_signal(signal.SIGALRM)  # the limit
        report, _ = bound.communicate()

    assert bound.returncode == 124
    assert "FAILED test_it.py::test_that_fails" in report
    assert b"nothing to stop" in subprocess.run([env["HEXRD_BIN"], "dev", "stop"], env=env, capture_output=True).stderr
