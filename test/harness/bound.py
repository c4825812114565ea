"""Usage: bound.py SECONDS COMMAND...

Runs a test command until it exits, or prints nothing for SECONDS (0: no limit). It then gets the signal that makes it report.
However it exits, the processes that it left behind are killed, even detached ones such as a dev cluster. That part needs Linux.
"""

import contextlib
import ctypes
import os
import select
import signal
import subprocess
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path

GRACE = 60  # seconds for the report
TIMED_OUT = 124  # the exit status of timeout(1)
PR_SET_CHILD_SUBREAPER = 36


def all_processes() -> Iterator[tuple[int, ...]]:
    """Yields each process's ID, parent and process group."""
    if sys.platform != "linux":
        for line in subprocess.check_output(["ps", "-A", "-o", "pid=", "-o", "ppid=", "-o", "pgid="]).splitlines():
            yield tuple(map(int, line.split()))
        return
    for process in Path("/proc").glob("[0-9]*"):  # containers often lack ps
        with contextlib.suppress(OSError):
            _, parent, group, *_ = (process / "stat").read_bytes().rpartition(b")")[2].split()
            yield int(process.name), int(parent), int(group)


def descendants() -> dict[int, int]:
    """Maps each process below this one to its process group."""
    children: dict[int, dict[int, int]] = {}
    for pid, parent, group in all_processes():
        children.setdefault(parent, {})[pid] = group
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


def relay(pipe: int, wait: float) -> bool:
    """Prints all that is in the pipe, and returns whether there was anything."""
    if not select.select([pipe], [], [], wait)[0]:
        return False
    sys.stdout.buffer.write(os.read(pipe, 1 << 20))
    sys.stdout.buffer.flush()
    return True


def run(seconds: int, command: list[str]) -> int:
    parent = os.getppid()
    reader, writer = os.pipe()
    child, stopped = subprocess.Popen(command, stdout=writer, stderr=writer), False

    def stop(*_: object) -> None:
        nonlocal stopped
        stopped = True
        signal.signal(signal.SIGALRM, lambda *_: send(signal.SIGKILL, [child.pid]))
        signal.alarm(GRACE)
        # After Ctrl-C, pytest prints the failures so far. After Ctrl-\, a Go program prints its stacks.
        foreground = {child.pid, *(pid for pid, group in descendants().items() if group == os.getpgrp())}
        send(signal.SIGINT if "pytest" in command else signal.SIGQUIT, foreground)

    for number in (signal.SIGALRM, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, stop)
    signal.alarm(seconds)
    pid = status = 0
    while pid != child.pid:  # also reaps orphans, as init would
        pid, status = os.waitpid(-1, os.WNOHANG)
        if relay(reader, wait=0 if pid else 0.05) and not stopped:
            signal.alarm(seconds)
        if os.getppid() != parent and not stopped:  # make passes SIGTERM only to the recipe's shell
            stop()
    signal.alarm(0)
    if stopped:
        print(f"\nstopped: the step was terminated, or made no progress for {seconds} seconds (LIMIT)", file=sys.stderr)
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
        while sys.platform == "linux" and (left := descendants()):
            send(signal.SIGKILL, left)
            os.wait()


if __name__ == "__main__":
    sys.exit(main())
