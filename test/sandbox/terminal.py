"""A program in a pseudo-terminal, and the screen that its user would see."""

import os
import re
import select
import subprocess
import termios
import time
from collections.abc import Iterator
from contextlib import contextmanager

import pyte
from shell import LIMIT, until
from user import BECOME, User

ROWS, COLUMNS = 100, 160
UNSUPPORTED = re.compile(rb"\x1b\[[<>=][\d;?]*[a-z]|\x1b\[\?[\d;]*[mnu]")  # such as keyboard protocols
ENTER, UP = "\r", "\x1b[A"


class Terminal:
    def __init__(self, descriptor: int, process: subprocess.Popen[bytes]) -> None:
        self.descriptor, self.process = descriptor, process
        self.screen = pyte.Screen(COLUMNS, ROWS)
        self.screen.write_process_input = self.press  # answers questions for the cursor's position
        self.stream = pyte.ByteStream(self.screen)

    def __str__(self) -> str:
        return "\n".join(line.rstrip() for line in self.screen.display if line.strip())

    def press(self, keys: str) -> None:
        os.write(self.descriptor, keys.encode())

    def submit(self, line: str) -> None:
        self.press(line)
        self.expect(re.escape(line))
        self.press(ENTER)

    def wait(self) -> int:
        def exited() -> bool:
            self.read(0.1)
            return self.process.poll() is not None

        until("the program to exit", exited)
        return self.process.returncode

    def read(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0 and select.select([self.descriptor], [], [], left)[0]:
            self.stream.feed(UNSUPPORTED.sub(b"", os.read(self.descriptor, 1 << 16)))

    def expect(self, pattern: str, answers: dict[str, str] | None = None) -> set[str]:
        """Waits for a pattern, and returns the questions that it answered meanwhile.

        It answers for as long as a question shows, since agents ignore keys that come too early.
        """
        asked, end = set(), time.monotonic() + LIMIT
        while True:
            exited = self.process.poll() is not None
            self.read(1)
            text = str(self)
            if answers and (question := next((q for q in answers if re.search(q, text)), None)):
                asked.add(question)
                self.press(answers[question])
            elif re.search(pattern, text):
                return asked
            assert not exited, text
            assert time.monotonic() < end, f"no {pattern} in:\n{text}"


@contextmanager
def terminal(sh: User, line: str) -> Iterator[Terminal]:
    ours, theirs = os.openpty()
    termios.tcsetwinsize(ours, (ROWS, COLUMNS))
    env = sh.env | {"TERM": "xterm-256color", "LANG": "C.UTF-8", "SHELL": "/bin/bash"}
    command = f"exec setsid --ctty {BECOME} {line}"
    process = subprocess.Popen(command, shell=True, cwd=sh.directory, env=env, stdin=theirs, stdout=theirs, stderr=theirs)
    try:
        yield Terminal(ours, process)
    finally:
        process.kill()
        process.wait()
        os.close(ours)
        os.close(theirs)
