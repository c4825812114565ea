"""Usage: gotest.py go test -json ARGUMENT...

Prints a mark as each test ends, failures as go test does, and the totals. Subtests are not counted.
A test's log is held back until it ends, so bound.py does not mistake a hung test's logging for progress.
The run fails if no test passed. gotestsum is similar, but a first make test would have to download and compile it.
"""

import json
import re
import signal
import subprocess
import sys
from collections import Counter, defaultdict
from dataclasses import dataclass, field
from typing import Any

MARKS = {"pass": ".", "fail": "F", "skip": "s"}
FRAMING = ("=== RUN", "=== PAUSE", "=== CONT", "=== NAME", "--- PASS", "--- FAIL", "--- SKIP", "PASS\n")
LOGGED = re.compile(r"(?m)^    \S+:\d+: .*\n(        .*\n)*")  # by t.Log


@dataclass
class Test:
    output: list[str] = field(default_factory=list)
    running: bool = False


class Report:
    def __init__(self, verbose: bool) -> None:
        self.verbose = verbose
        self.totals: Counter[str] = Counter()
        # By package and name. The empty name has the package's own output.
        self.unfinished: dict[str, dict[str, Test]] = defaultdict(lambda: defaultdict(Test))
        self.after_mark = False

    def mark(self, mark: str) -> None:
        print(mark, end="", flush=True)
        self.after_mark = True

    def say(self, text: str) -> None:
        if text:
            print("\n" * self.after_mark + text.rstrip("\n"), flush=True)
            self.after_mark = False

    def add(self, event: dict[str, Any]) -> None:
        action, package, name = event["Action"], event.get("Package", ""), event.get("Test", "")
        if action == "build-output":
            self.say(event["Output"])
        elif action == "output" and not event["Output"].startswith(FRAMING):
            self.unfinished[package][name].output.append(event["Output"])
        elif action in ("run", "pause", "cont"):
            self.unfinished[package][name].running = action != "pause"
        elif action in MARKS and name:
            self.end_test(package, name, action, event.get("Elapsed", 0))
        elif action in MARKS:
            self.end_package(package, action)

    def end_test(self, package: str, name: str, result: str, seconds: float) -> None:
        output = "".join(self.unfinished[package].pop(name, Test()).output)
        if (
            result != "fail"
        ):  # Go attributes a panic or a race report to the test that it named last, even if that one passed
            self.unfinished[package][""].output.append(LOGGED.sub("", output))
        if "/" not in name:
            self.totals[result] += 1
            self.mark(MARKS[result])
        elif seconds >= 1 or result == "fail":
            self.mark(",")
        if result == "fail":
            self.say(f"--- FAIL: {name} ({seconds:.2f}s)\n{output}")
        elif result == "skip" and "make test-long runs it" not in output:  # hundreds of those would bury the others
            reason = output.strip().rpartition("\n")[2].strip()
            self.say(f"SKIPPED {name}: {reason}")
        elif self.verbose:
            self.say(output)

    def end_package(self, package: str, result: str) -> None:
        tests = self.unfinished.pop(package, {})
        own = tests.pop("", Test()).output
        if result == "pass":
            self.say("".join(own[-1:]))
        elif result == "fail":
            for name, test in tests.items():
                if test.running:
                    self.totals["fail"] += "/" not in name
                    self.say(f"--- FAIL: {name} (did not finish)")
                self.say("".join(test.output))  # a crash's stacks count as output of whichever test printed last
            self.say("".join(own))


def main(command: list[str]) -> int:
    for number in (signal.SIGINT, signal.SIGQUIT):  # the tests get these too, and their last words matter
        signal.signal(number, lambda *_: None)
    report = Report(verbose="-v" in command)
    with subprocess.Popen(command, stdout=subprocess.PIPE, encoding="utf-8", errors="replace") as go:
        for line in go.stdout:
            try:
                report.add(json.loads(line))
            except json.JSONDecodeError:
                report.say(line)
    for package in list(report.unfinished):
        report.end_package(package, "fail")
    passed, failed, skipped = (report.totals[result] for result in ("pass", "fail", "skip"))
    report.say(f"Go: {passed} passed, {failed} failed, {skipped} skipped")
    return 1 if go.returncode or failed or not passed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
