"""What the Makefile does on other machines: it chooses a Go that works, stops only a stalled step, and reports every failure."""

from __future__ import annotations

import json
import os
import re
import shlex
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

# A shell for make that runs only the commands that choose a Go. Instead of building, it prints the choice.
SHELL = """#!/bin/sh
case $2 in
*toolchain.sh* | *go-version) exec sh "$@";;
*build* | *wheel* | *release.sh) echo "$GOTOOLCHAIN"
esac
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

GO_SUITE = """package it
import ("os"; "syscall"; "testing"; "time")
func TestPasses(t *testing.T) { t.Run("sub", func(t *testing.T) { t.Log("noise") }) }
func TestSkips(t *testing.T) { t.Skip("no TPM") }
func TestFails(t *testing.T) { t.Run("sub", func(t *testing.T) { t.Error("the cause") }) }
func TestPanics(t *testing.T) { panic("boom") }
func TestIsKilled(t *testing.T) { syscall.Kill(os.Getpid(), syscall.SIGKILL); time.Sleep(time.Hour) }
func TestHangs(t *testing.T) { os.WriteFile("hangs", nil, 0o600); time.Sleep(time.Hour) }
"""
HARNESS = REPOSITORY / "test/harness"
GO_TEST = [sys.executable, str(HARNESS / "gotest.py"), "go", "test", "-json", "-vet=off", "-ldflags=-s -w"]
MAKEFILE = f"""
Test%: ; {shlex.join(GO_TEST)} it_test.go -run $@
broken: ; {shlex.join(GO_TEST)} broken_test.go
python: ; "{sys.executable}" -m pytest -q --disable-plugin-autoload
killed: ; kill -9 $$$$
pods: ; echo "$@ cannot run: no root"; exit 1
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


def test_only_builds_for_deployment_download_the_go_of_releases(tmp_path: Path) -> None:
    (shell := tmp_path / "shell").write_text(SHELL)
    shell.chmod(0o700)

    def toolchains(*arguments: str) -> set[str]:
        env = {"PATH": os.environ["PATH"], "GOTOOLCHAIN": "local"}
        command = ["make", "-s", f"SHELL={shell}", "GO=true", *arguments]
        return set(subprocess.check_output(command, cwd=REPOSITORY, env=env, text=True).split())

    version = (REPOSITORY / "deploy/go-version").read_text().strip()
    assert toolchains("release") == toolchains("wheels") == toolchains("image") == {f"go{version}"}
    assert toolchains("compile") == toolchains("deploy-check") == toolchains("image", "GOTOOLCHAIN=local") == {"local"}
    assert "\ntoolchain go1.27.5\n" in (REPOSITORY / "go.mod").read_text(), "Go 1.27.5 would have to download another"


def test_a_machine_without_buildah_is_told_where_to_get_the_image(tmp_path: Path) -> None:
    command = ["/bin/bash", "deploy/image/build.sh", str(tmp_path)]
    refused = subprocess.run(command, cwd=REPOSITORY, env={"PATH": str(tmp_path)}, capture_output=True, text=True)
    assert refused.returncode and "push a release's image" in refused.stderr


@pytest.mark.long
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux lets a process adopt orphans")
def test_the_time_limit_prints_failures_and_leaves_no_cluster(tmp_path: Path) -> None:
    (tmp_path / "test_it.py").write_text(SUITE)
    env = {name: os.environ[name] for name in ("PATH", "HEXRD_BIN")} | {"HOME": str(tmp_path)}
    env |= {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_PLUGINS": "xdist.plugin"}  # the others load slowly
    command = [sys.executable, HARNESS / "bound.py", "240", sys.executable, "-m", "pytest", "-q", "-n1"]
    with subprocess.Popen(command, cwd=tmp_path, env=env, stdout=subprocess.PIPE, text=True) as bound:
        eventually((tmp_path / "hangs").exists)
        bound.send_signal(signal.SIGALRM)  # the limit
        report, _ = bound.communicate()

    assert bound.returncode == 124
    assert "FAILED test_it.py::test_that_fails" in report
    assert b"nothing to stop" in subprocess.run([env["HEXRD_BIN"], "dev", "stop"], env=env, capture_output=True).stderr


def test_output_restarts_the_time_limit() -> None:
    bound = [sys.executable, HARNESS / "bound.py"]
    assert subprocess.run([*bound, "1", "sh", "-c", "ulimit -c 0; echo once; exec sleep 600"]).returncode == 124

    # The timer is recorded instead of set, so the machine's speed does not matter.
    script = "import bound, signal; signal.alarm = lambda n: print(n, flush=True); bound.run(7, ['echo', 'progress'])"
    assert subprocess.check_output([sys.executable, "-Bc", script], cwd=HARNESS).split() == [b"7", b"progress", b"7", b"0"]


def test_a_step_stops_with_its_shell() -> None:
    step = shlex.join(
        [sys.executable, str(HARNESS / "bound.py"), "0", "sh", "-c", "ulimit -c 0; echo started; exec sleep 900"]
    )
    with subprocess.Popen(f"{step} 2>&1; true", shell=True, stdout=subprocess.PIPE, text=True) as shell:
        assert shell.stdout.readline() == "started\n"
        shell.terminate()
        assert "the step was terminated" in shell.stdout.read()


def test_a_panic_is_shown_even_if_go_blames_a_test_that_passed() -> None:
    events = [
        {"Action": "output", "Test": "TestA", "Output": text} for text in ("    a_test.go:1: noise\n", "panic: boom\n")
    ]
    events += [{"Action": "pass", "Test": "TestA"}, {"Action": "fail"}]
    report = subprocess.check_output([*GO_TEST[:2], "cat"], input="\n".join(map(json.dumps, events)), text=True)
    assert "panic: boom" in report and "noise" not in report


@pytest.mark.long
def test_a_hung_go_test_ends_with_its_name_and_stack(tmp_path: Path) -> None:
    (tmp_path / "it_test.go").write_text(GO_SUITE)
    command = [sys.executable, HARNESS / "bound.py", "240", *GO_TEST, "it_test.go", "-run", "Passes|Hangs"]
    with subprocess.Popen(command, cwd=tmp_path, stdout=subprocess.PIPE, text=True) as bound:
        eventually((tmp_path / "hangs").exists)
        bound.send_signal(signal.SIGALRM)  # the limit
        report, _ = bound.communicate()

    assert bound.returncode == 124
    assert "\n--- FAIL: TestHangs" in report and ".TestHangs(" in report


@pytest.mark.long
def test_only_a_suite_that_ran_and_passed_passes(tmp_path: Path) -> None:
    (tmp_path / "Makefile").write_text(MAKEFILE)
    (tmp_path / "it_test.go").write_text(GO_SUITE)
    (tmp_path / "broken_test.go").write_text("package it\nvar _ = missing")
    (tmp_path / "test_it.py").write_text("def test_passes(): pass\ndef test_fails(): assert False")

    def run(*arguments: str) -> subprocess.CompletedProcess[str]:
        command = [sys.executable, HARNESS / "suites.py", "--make", "make -s", "--logs", "logs", *arguments]
        return subprocess.run(command, cwd=tmp_path, stdout=subprocess.PIPE, text=True)

    bad = ["TestSkips", "TestFails", "TestPanics", "TestIsKilled", "broken", "python", "killed", "pods"]
    failed = run("TestPasses", *bad)
    totals = "Go: 1 passed, 3 failed, 1 skipped. Python: 1 passed, 1 failed, 0 skipped."
    assert (failed.returncode, failed.stdout.splitlines()[-1]) == (1, f"FAIL ({', '.join(bad)}). {totals}")
    for text in (
        "\n--- FAIL: TestFails ",
        "the cause",
        "panic: boom",
        "undefined: missing",
        "\nFAILED test_it.py::test_fails",
    ):
        assert text in failed.stdout
    assert "noise" not in failed.stdout

    skipped = run("--may-skip", "TestPasses", "pods")
    assert skipped.returncode == 0
    assert "\nSKIPPED pods: no root\nPASS. Go: 1 passed" in skipped.stdout
