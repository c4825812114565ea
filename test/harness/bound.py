"""Usage: bound.py SECONDS COMMAND...

Runs a test command with a time limit (0: none). At the limit, the command gets the signal that makes it report.
However it exits, the processes that it left behind are killed, even detached ones such as a dev cluster. That part needs Linux.
"""

import contextlib
import ctypes
import os
import signal
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

GRACE = 60  # seconds for the report
TIMED_OUT = 124  # the exit status of timeout(1)
PR_SET_CHILD_SUBREAPER = 36


def descendants() -> dict[int, int]:
    """Maps each process below this one to its process group."""
    children: dict[int, dict[int, int]] = {}
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            _, parent, group, *_ = (process / "stat").read_bytes().rpartition(b")")[2].split()
            children.setdefault(int(parent), {})[int(process.name)] = int(group)
    found, parents = {}, [os.getpid()]
    while parents:
        below = children.pop(parents.pop(), {})
        found.update(below)
        parents.extend(below)
    return found


def send(number: int, processes: Iterable[int]) -> None:
    for pid in processes:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def run(seconds: int, command: list[str]) -> int:
    child, stopped = subprocess.Popen(command), False

    def stop(*_: object) -> None:
        nonlocal stopped
        stopped = True
        signal.signal(signal.SIGALRM, lambda *_: send(signal.SIGKILL, [child.pid]))
        signal.alarm(GRACE)
        # After Ctrl-C, pytest prints the failures so far. After Ctrl-\, a Go program prints its stacks.
        foreground = {child.pid, *(pid for pid, group in descendants().items() if group == os.getpgrp())}
        send(signal.SIGINT if "pytest" in command else signal.SIGQUIT, foreground)

    signal.signal(signal.SIGALRM, stop)
    signal.signal(signal.SIGTERM, stop)
    signal.alarm(seconds)
    pid = status = 0
    while pid != child.pid:  # also reaps orphans, as init would
        pid, status = os.wait()
    signal.alarm(0)
    if stopped:
        print("out of time:", *command, file=sys.stderr)
        return TIMED_OUT
    return os.WEXITSTATUS(status) if os.WIFEXITED(status) else 128 + os.WTERMSIG(status)


def main() -> int:
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    # A terminal sends these to the command too. With a handler here, the command can't inherit a background job's SIG_IGN.
    for number in (signal.SIGINT, signal.SIGQUIT):
        signal.signal(number, lambda *_: None)
    try:
        return run(int(sys.argv[1]), sys.argv[2:])
    finally:
        while left := descendants():
            send(signal.SIGKILL, left)
            os.wait()


if __name__ == "__main__":
    sys.exit(main())
