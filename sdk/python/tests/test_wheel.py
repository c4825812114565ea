"""The installed wheel, and the hexrd program in it."""

from __future__ import annotations

import re
import subprocess
from importlib.metadata import distribution

import hexr

from .conftest import REPOSITORY


def program() -> str:
    (file,) = (file for file in distribution("hexr").files or [] if file.name == "hexrd")
    return str(file.locate())


def test_versions_agree() -> None:
    printed = subprocess.check_output([program(), "--version"], text=True)
    assert printed.strip().partition("+")[0] == distribution("hexr").version == hexr.__version__


def test_licenses_cover_what_is_linked() -> None:
    wheel = distribution("hexr")
    assert wheel.read_text("licenses/LICENSE") == (REPOSITORY / "LICENSE").read_text()
    notices = wheel.read_text("licenses/THIRD_PARTY_LICENSES") or ""
    linked = re.findall(r"\tdep\t(\S+)\t(\S+)", subprocess.check_output(["go", "version", "-m", program()], text=True))
    assert set(re.findall(r"(?m)^(\S+)@(v\S+): ", notices)) == set(linked)
    for text in ("\nhtmx\n", "\ngolang.org/x/sys@", ": NOTICE", "Mozilla Public License"):
        assert text in notices
