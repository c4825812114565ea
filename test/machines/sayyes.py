"""Runs a command on a terminal, and types yes when it asks for that."""

import os
import pty
import sys

screen = bytearray()


def watch(terminal: int) -> bytes:
    text = os.read(terminal, 4096)
    screen.extend(text)
    if b"Type yes" in screen:
        screen.clear()
        os.write(terminal, b"yes\n")
    return text


sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:], watch)))
