"""A child of libc's fork() uses nothing of its parent's. release_uwsgi.py has the same with a real server."""

from __future__ import annotations

import subprocess
import sys

import pytest

from . import c_fork


@pytest.mark.usefixtures("vault")
@pytest.mark.parametrize("scenario", [scenario.__name__ for scenario in c_fork.SCENARIOS])
def test_a_fork_without_hooks(scenario: str) -> None:
    done = subprocess.run([sys.executable, c_fork.__file__, scenario], capture_output=True, text=True, timeout=240)
    assert (done.returncode, done.stderr) == (0, "")
