"""Without memfd_create, as on a Mac, OpenSSL reads an SVID from pipes, which may be smaller than it."""

from __future__ import annotations

import subprocess
import sys

import pytest

# PEM may have text around it, and this is more than any pipe holds.
PADDED_SVID = """
import os
from hexr import VaultClient, _tls

vars(os).pop("memfd_create", None)
padding, load = b"comment\\n" * 20_000, _tls.client_context
_tls.client_context = lambda chain, key, authorities: load(padding + chain, padding + key + padding, authorities)
print(VaultClient().exists("K"))
"""


@pytest.mark.usefixtures("vault")
def test_an_svid_may_be_larger_than_a_pipe() -> None:
    done = subprocess.run([sys.executable, "-W", "error", "-c", PADDED_SVID], capture_output=True, text=True, timeout=120)
    assert (done.stdout, done.stderr) == ("False\n", "")
