"""Runs command lines as a user would type them."""

import os
import socket
import subprocess
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

LIMIT = 180  # seconds, for anything


class Shell:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.env = {k: v for k, v in os.environ.items() if k in ("PATH", "NODE_PATH", "PYTHONPATH")}
        self.env["HOME"] = str(directory)
        self.running: dict[str, subprocess.Popen[str]] = {}

    def attempt(self, line: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            line, shell=True, cwd=self.directory, env=self.env, input="", text=True, capture_output=True, timeout=LIMIT
        )

    def __call__(self, line: str, code: int = 0) -> str:
        """Returns standard output, or standard error if a failure is expected."""
        done = self.attempt(line)
        assert done.returncode == code, f"{line}\n{done.stdout}{done.stderr}"
        return done.stderr if code else done.stdout

    def wait_for(self, line: str) -> None:
        until(line, lambda: self.attempt(line).returncode == 0)

    def start(self, name: str, line: str) -> None:
        """Starts a command in the background. Its output goes to NAME.log."""
        with (self.directory / f"{name}.log").open("a") as log:
            self.running[name] = subprocess.Popen(
                f"exec env {line}",
                shell=True,
                cwd=self.directory,
                env=self.env,
                stdin=subprocess.PIPE,
                stdout=log,
                stderr=log,
                text=True,
            )

    def log(self, name: str) -> str:
        return (self.directory / f"{name}.log").read_text()

    def expect(self, name: str, text: str, send: str = "") -> None:
        """Waits until a background command prints the text. After sending it a line, only new output counts."""
        process, seen = self.running[name], len(self.log(name)) if send else 0
        if send:
            print(send, file=process.stdin, flush=True)
        until(f"{text} from {name}", lambda: text in self.log(name)[seen:] or process.poll() is not None)
        assert text in self.log(name)[seen:], self.log(name)

    def kill(self, name: str) -> None:
        with self.running.pop(name) as process:
            process.kill()


def until(what: str, done: Callable[[], bool]) -> None:
    end = time.monotonic() + LIMIT
    while not done():
        assert time.monotonic() < end, f"timed out waiting for: {what}"
        time.sleep(0.1)


def free_ports(count: int) -> list[str]:
    with ExitStack() as held:
        return [str(held.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1]) for _ in range(count)]
