"""One thread uses the SDK while another is still importing OpenTelemetry, as in the first requests of a threaded server."""

from __future__ import annotations

import subprocess
import sys

from hexr import VaultClient

# The import stops half way, until the main thread either waits for it or is done.
PROGRAM = """
import sys, threading
from hexr import VaultClient

half_way, proceed = threading.Event(), threading.Event()

def pause(frame, *_):
    if frame.f_globals.get("__name__") == "opentelemetry.trace":
        half_way.set()
        proceed.wait()

def notice_waiting(frame, *_):
    if frame.f_globals.get("__name__", "").startswith("importlib") and frame.f_locals.get("name") == "opentelemetry.trace":
        proceed.set()

vault = VaultClient()
vault.get("K")
threading.settrace(pause)
threading.Thread(target=__import__, args=["opentelemetry.trace"]).start()
half_way.wait()
sys.settrace(notice_waiting)
try:
    print(vault.get("K"))
finally:
    proceed.set()
"""


def test_a_get_succeeds(vault: VaultClient) -> None:
    vault.put("K", "value")
    done = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True, timeout=240)
    assert done.stdout == "value\n", done.stderr
