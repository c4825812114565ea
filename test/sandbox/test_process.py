"""Terminals, signals, system calls, and machines where bubblewrap cannot work."""

import os
import platform
import select
import signal
import subprocess
import termios
from collections.abc import Iterator
from pathlib import Path

import pytest
from shell import LIMIT, Shell, until
from user import BECOME, PLAIN, REAL_ROOT, RUN, User, root

SIGNALS = """
import os, signal
wanted = {signal.SIGINT, signal.SIGWINCH, signal.SIGCONT, signal.SIGTERM}
signal.pthread_sigmask(signal.SIG_BLOCK, wanted)
print("ready")
while (got := signal.sigwait(wanted)) != signal.SIGTERM:
    print(got.name, os.get_terminal_size().columns)
raise SystemExit(7)
"""
KEYRING = """
import ctypes, os, sys
libc = ctypes.CDLL(None, use_errno=True)
add_key, keyctl = %s
SESSION, JOIN, SEARCH = ctypes.c_long(-3), 1, 10
if sys.argv[1:]:
    assert libc.syscall(keyctl, JOIN, None) > 0
    assert libc.syscall(add_key, b"user", b"test", b"x", 1, SESSION) > 0
    os.execvp(sys.argv[1], sys.argv[1:])
print("found" if libc.syscall(keyctl, SEARCH, SESSION, b"user", b"test", 0) > 0 else os.strerror(ctypes.get_errno()))
"""


class Terminal:
    def __init__(self, fd: int) -> None:
        self.fd, self.screen = fd, ""

    def type(self, keys: str, expect: str) -> None:
        seen = len(self.screen)
        os.write(self.fd, keys.encode())
        while expect not in self.screen[seen:]:
            assert select.select([self.fd], [], [], LIMIT)[0], self.screen
            self.screen += os.read(self.fd, 4096).decode()


@pytest.fixture
def terminal(sh: User) -> Iterator[Terminal]:
    ours, theirs = os.openpty()
    command = f"exec setsid --ctty {BECOME} env --default-signal bash --norc --noediting"
    with subprocess.Popen(command, shell=True, cwd=sh.directory, env=sh.env, stdin=theirs, stdout=theirs, stderr=theirs):
        os.close(theirs)
        yield Terminal(ours)
        os.close(ours)


def test_job_control(sh: User, terminal: Terminal) -> None:
    sh.write("signals.py", SIGNALS)
    terminal.type(f"{RUN} -- python signals.py\n", "ready")
    terminal.type("\x03", "SIGINT")
    termios.tcsetwinsize(terminal.fd, (24, 123))
    terminal.type("", "SIGWINCH 123")
    terminal.type("\x1a", "Stopped")
    terminal.type("fg; echo code $?\n", "SIGCONT")
    os.kill(os.tcgetpgrp(terminal.fd), signal.SIGTERM)
    terminal.type("", "code 7")
    assert terminal.screen.count("SIGINT") == 1


def test_a_shell_gives_the_terminal_back(terminal: Terminal) -> None:
    terminal.type(f"sh -c '{RUN} -- bash --norc -ic /bin/true; echo ask$((1)); read x; echo got $x'\n", "ask1")
    terminal.type("this\n", "got this")


def test_terminal_injection(sh: User, terminal: Terminal) -> None:
    sh.write("inject.py", "import fcntl, termios\nfor c in 'echo $((6*7))x\\n': fcntl.ioctl(0, termios.TIOCSTI, c)")
    terminal.type(f"{RUN} -- python inject.py\n", "not permitted")
    setting = Path("/proc/sys/dev/tty/legacy_tiocsti")
    kernel_refuses = setting.exists() and setting.read_text() == "0\n"
    terminal.type(f"{PLAIN} -- python inject.py\n", "Input/output error" if kernel_refuses else "42x")


def test_keyrings(sh: User) -> None:
    sh.write("keys.py", KEYRING % {"x86_64": "248, 250", "aarch64": "217, 219"}[platform.machine()])
    assert sh(f"python keys.py {PLAIN} -- python keys.py") == "found\n"
    assert sh(f"python keys.py {RUN} -- python keys.py") == "Operation not permitted\n"


def test_signals_end_the_program(sh: User) -> None:
    for sig, code in ((signal.SIGTERM, 143), (signal.SIGKILL, -9)):
        sh.start(sig.name, f"{RUN} -- flock file sh -c 'echo ready; exec cat'")
        sh.expect(sig.name, "ready")
        sh.running[sig.name].send_signal(sig)
        assert sh.running[sig.name].wait() == code
        until("its processes to exit", lambda: sh.attempt("flock -n file true").returncode == 0)
    sh(f"nohup {RUN} -- sh -c 'kill -HUP $$'")


def test_without_user_namespaces(sh: User) -> None:
    restricted = "bwrap --unshare-user --disable-userns --dev-bind / /"
    assert "bwrap-userns-restrict" in sh(f"{restricted} {RUN} -- touch ran", code=1)
    sh(f"test ! -e ran && {restricted} {PLAIN} -- touch ran")


def test_without_bubblewrap(sh: User) -> None:
    root("mount --bind /dev/null /usr/bin/bwrap")
    try:
        assert "install bubblewrap" in sh("hexrd run -- touch ran", code=2)
    finally:
        root("umount /usr/bin/bwrap")
    sh("test ! -e ran")


def test_a_nested_sandbox(sh: User) -> None:
    sh(f"{RUN} -- bwrap --unshare-user --ro-bind / / true")
    sh(f"{RUN} -- unshare --map-root-user --mount sh -c '! umount .git && ! touch .git/x'")


@pytest.mark.skipif(not REAL_ROOT, reason="needs root")
def test_root_cannot_change_kernel_settings(home: User) -> None:
    root("mkdir -p /mnt/root/shop")
    sh = Shell(Path("/mnt/root/shop"))
    sh.env = home.env | {"HOME": "/mnt/root"}
    try:
        done = sh.attempt(f"{RUN} -- find /proc/sys/kernel /proc/sys/vm -writable")
        assert (done.returncode, done.stdout) == (0, ""), done.stderr
        assert "as root" in done.stderr
    finally:
        sh("hexrd dev stop")
