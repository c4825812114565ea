"""Runs make targets, each into its own log. Shows progress, then the failures, then the totals.

Only a target's exit status makes it pass. The numbers come from what gotest.py and pytest wrote into the logs.
"""

import argparse
import os
import re
import shlex
import signal
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path

PROGRESS_EVERY = 20  # seconds
MARKS = re.compile(r"(?m)^([.,sxFE]+)(?: +\[ *\d+%\])?$\n?")
UNEVENTFUL = re.compile(r"(?m)^(ok  \t|SKIPPED ).*\n")
TOTALS = {"Go": re.compile(r"(?m)^Go: (.*)"), "Python": re.compile(r"(?m)^[= ]*(\d+ \w+.*) in [\d.]+s")}


class Suite:
    def __init__(self, make: list[str], target: str, logs: Path) -> None:
        self.target, self.path, self.start = target, logs / f"{target}.log", time.monotonic()
        env = os.environ | {"PY_COLORS": "0"}
        with self.path.open("w") as log:
            self.process = subprocess.Popen([*make, target], stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=env)

    def log(self) -> str:
        return self.path.read_text(encoding="utf-8", errors="replace")

    def progress(self) -> str:
        marks = "".join(MARKS.findall(self.log())).replace(",", "")
        failed = marks.count("F") + marks.count("E")
        failures = f", {failed} failed" if failed else ""
        return f"{self.target} ({len(marks)} done{failures})" if marks else self.target

    def result(self) -> str:
        if self.process.returncode == 0:
            return "ok"
        return "skipped" if re.search(rf"(?m)^{self.target} cannot run: ", self.log()) else "FAIL"


def since(start: float) -> str:
    return "{}m{:02}s".format(*divmod(round(time.monotonic() - start), 60))


def run(make: list[str], targets: list[str], jobs: int, logs: Path) -> list[Suite]:
    """Returns the suites that were started. After a signal, that may not be all."""
    waiting = list(targets)
    running: list[Suite] = []
    done: list[Suite] = []

    def interrupt(number: int, _: object) -> None:
        waiting.clear()
        for suite in running:
            suite.process.send_signal(number)

    signal.signal(signal.SIGINT, interrupt)
    signal.signal(signal.SIGTERM, interrupt)
    start = shown = time.monotonic()
    while waiting or running:
        while waiting and len(running) < jobs:
            running.append(Suite(make, waiting.pop(0), logs))
        if time.monotonic() - shown >= PROGRESS_EVERY:
            shown = time.monotonic()
            print(f"{since(start):8}" + ", ".join(suite.progress() for suite in running), flush=True)
        time.sleep(0.2)
        for suite in [suite for suite in running if suite.process.poll() is not None]:
            running.remove(suite)
            done.append(suite)
            print(f"{suite.result():8}{suite.target} ({since(suite.start)})", flush=True)
    return done


def totals(language: str, suites: list[Suite]) -> str:
    counts = Counter(passed=0, failed=0, skipped=0)
    for suite in suites:
        for line in TOTALS[language].findall(suite.log())[-1:]:  # a failure's output may quote other totals
            for count, result in re.findall(r"(\d+) (passed|failed|skipped|xfailed|error)", line):
                counts["failed" if result == "error" else result] += int(count)
    return f"{language}: " + ", ".join(f"{count} {result}" for result, count in counts.items()) + "."


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--make", type=shlex.split, required=True)
    parser.add_argument("--logs", type=Path, required=True)
    parser.add_argument("--jobs", type=int, default=1)
    parser.add_argument("--may-skip", action="store_true", help='allow "TARGET cannot run: REASON", and list all skips')
    parser.add_argument("targets", nargs="+")
    options = parser.parse_args()
    options.logs.mkdir(parents=True, exist_ok=True)

    print(f"Running {len(options.targets)} suites, with logs in {os.path.relpath(options.logs)}", flush=True)
    suites = run(options.make, options.targets, options.jobs, options.logs)
    allowed = ("ok", "skipped") if options.may_skip else ("ok",)
    failed = [suite for suite in suites if suite.result() not in allowed]
    for suite in failed:
        print(f"\n==== make {suite.target}\n" + UNEVENTFUL.sub("", MARKS.sub("", suite.log())))
    if options.may_skip:
        for suite in suites:
            for reason in re.findall(rf"(?m)^(?:SKIPPED|{suite.target} cannot run:) (.*)", suite.log()):
                print(f"SKIPPED {suite.target}: {reason}")
    not_passed = [suite.target for suite in failed] + options.targets[len(suites) :]
    verdict = f"FAIL ({', '.join(not_passed)})." if not_passed else "PASS."
    print(verdict, *(totals(language, suites) for language in TOTALS))
    return 1 if not_passed else 0


if __name__ == "__main__":
    sys.exit(main())
