"""An agent for the last release's SDK and today's, under `hexrd run`.

Its arguments are URL paths, each followed by a placeholder.
"""

import os
import sys
import urllib.request

import hexr
from hexr import vault

assert os.path.dirname(hexr.__path__[0]) in os.environ["PYTHONPATH"].split(":"), hexr.__file__
assert os.environ["PLAIN"] == vault.get("plain") == vault.get_many(["plain"])["plain"] == "right"
assert "plain" in vault.list()
assert vault.versions("plain")[-1].current

with vault.watch(path="own") as changes:
    version = vault.put("own", "first")
    assert next(iter(changes)).version == version
vault.rotate("own", lambda: "second")
assert vault.get("own") == "second"
vault.rollback("own")
assert vault.get("own") == "first"

for path, placeholder in zip(sys.argv[1::2], sys.argv[2::2], strict=True):
    request = urllib.request.Request(
        os.environ["OPENAI_BASE_URL"] + path, headers={"Authorization": f"Bearer {placeholder}"}
    )
    with urllib.request.urlopen(request) as response:
        assert response.read().endswith(b"done"), path
