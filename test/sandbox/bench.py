"""What --sandbox adds to `hexrd run --proxy -- true`. Run by `make bench-sandbox`."""

import ctypes
import os
import resource
import time
from contextlib import suppress
from statistics import median

from user import PLAIN, RUN, User

RUNS = 21
PR_SET_CHILD_SUBREAPER = 36


def measure(sh: User, run: str) -> tuple[float, float]:
    """Returns the elapsed and CPU milliseconds."""
    start, cpu = time.perf_counter(), sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    sh(f"{run} -- true")
    elapsed = time.perf_counter() - start
    with suppress(ChildProcessError):
        while True:
            os.wait()
    return 1000 * elapsed, 1000 * (sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - cpu)


def test_start(sh: User) -> None:
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)  # to count the sidecar's CPU time too
    samples = [measure(sh, PLAIN) + measure(sh, RUN) for _ in range(RUNS)]
    plain, plain_cpu, boxed, boxed_cpu = map(median, zip(*samples, strict=True))
    print(f"\nmedians of {RUNS}, load {os.getloadavg()[0]:.1f}")
    print(f"elapsed: {plain:.0f} ms without, {boxed:.0f} ms with the sandbox")
    print(f"CPU:     {plain_cpu:.0f} ms without, {boxed_cpu:.0f} ms with the sandbox")
    assert boxed - plain <= 150
