"""Importing the SDK stays cheap."""

import subprocess
import sys
import typing

from hexr import vault


def test_the_import_loads_no_network_library():
    program = "import sys, hexr.vault; print(*{'httpcore', 'h2', 'ssl', 'asyncio'} & set(sys.modules))"
    assert subprocess.check_output([sys.executable, "-c", program], text=True).split() == []


def test_annotations_resolve():
    assert typing.get_type_hints(vault.watch)["return"] is vault.Watch
