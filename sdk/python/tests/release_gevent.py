"""The SDK under gevent, which may patch the standard library before or after a client is made. Run by `make test-python-hosts`."""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import sys
from pathlib import Path
from urllib.request import urlopen

import pytest

from hexr import VaultClient

from .test_small_pipes import PADDED_SVID

PATCH = "from gevent import monkey; monkey.patch_all()\n"

# A request starts the greenlets itself, so that they overlap on any machine.
APP = """
import gevent, socket
from hexr import VaultClient
from hexr._net import retry

plain, cached, unreachable = VaultClient(), VaultClient(cache_ttl=30), VaultClient("127.0.0.1:9")
changes = plain.watch("watched/")

def together(count, function):
    return sorted({greenlet.get() for greenlet in [gevent.spawn(function) for _ in range(count)]})

def first_reads():
    return together(30, lambda: plain.get("K"))  # more than a client has connections

def cached_reads():
    return together(4, lambda: cached.get("K"))

def shared_watch():
    with changes:
        readers = gevent.spawn(together, 2, lambda: next(changes).kind)
        plain.put("watched/a", "1")
        plain.put("watched/b", "2")
        return readers.get()

def retry_pause():
    pausing = gevent.event.Event()
    retry.Tries.pause = lambda *_: pausing.set() or 3600
    gevent.spawn(unreachable.get, "K")
    return [str(pausing.wait())]

def closed_connection():
    plain.get("K")
    idle = plain._transport.cluster.pool(plain._transport.svid).claim().result()
    was_open = idle.is_open()
    idle.stream.raw.shutdown(socket.SHUT_RD)
    return map(str, [was_open, idle.is_open()])

def app(environ, start_response):
    start_response("200 OK", [])
    return [" ".join(globals()[environ["PATH_INFO"][1:]]()).encode()]
"""

STARTS = {
    "unused": APP,
    "used": APP + "cached.get('K')",
    "patched and used": PATCH + APP + "cached.get('K')",
}
RESULTS = {
    "first_reads": "value",
    "cached_reads": "value",
    "shared_watch": "put",
    "retry_pause": "True",
    "closed_connection": "True False",
}


@pytest.mark.parametrize("start", STARTS)
@pytest.mark.parametrize("route", RESULTS)
def test_preloaded_clients_do_not_block_a_worker(vault: VaultClient, tmp_path: Path, start: str, route: str) -> None:
    vault.put("K", "value")
    (tmp_path / "app.py").write_text(STARTS[start])
    with socket.create_server(("127.0.0.1", 0)) as listener:
        fd, port = listener.fileno(), listener.getsockname()[1]
        command = [sys.executable, "-m", "gunicorn", "-k", "gevent", "--preload", "--bind", f"fd://{fd}", "app:app"]
        env = {**os.environ, "HOME": str(tmp_path)}
        with subprocess.Popen(command, cwd=tmp_path, env=env, pass_fds=[fd], start_new_session=True) as server:
            try:
                with urlopen(f"http://127.0.0.1:{port}/{route}", timeout=120) as response:
                    assert response.read().decode() == RESULTS[route]
            finally:
                os.killpg(server.pid, signal.SIGKILL)


FORK = """
import gc, os, gevent
from hexr.vault import Rotator, VaultClient, generators

def running():
    return [g for g in gc.get_objects() if isinstance(g, gevent.Greenlet) and not g.dead]

vault = VaultClient(cache_ttl=30)
vault.put("K", "value", rotation="90d")
with Rotator(vault).add("K", generators.password(32)):
    vault.get("K")
    inherited = running()
    if (child := os.fork()) == 0:
        print(len(inherited) >= 2, len(gevent.joinall(inherited, timeout=60)) == len(inherited), vault.get("K"), flush=True)
        os._exit(0)
    os.waitpid(child, 0)
"""


def test_background_work_stops_in_a_forked_child(vault: VaultClient) -> None:
    """Greenlets survive a fork, unlike threads. The cache and the Rotator have one each, and another may be connecting."""
    done = subprocess.run([sys.executable, "-c", PATCH + FORK], capture_output=True, text=True, timeout=240)
    assert (done.stdout, done.stderr) == ("True True value\n", "")


def test_an_svid_may_be_larger_than_a_pipe(vault: VaultClient) -> None:
    done = subprocess.run([sys.executable, "-c", PATCH + PADDED_SVID], capture_output=True, text=True, timeout=240)
    assert (done.stdout, done.stderr) == ("False\n", "")


THREAD_POOL = """
import os, gevent
from hexr import VaultClient

def read(_):
    return VaultClient().get("K")

threads = gevent.get_hub().threadpool
values = {read(0), *threads.map(read, range(6))}
threads.kill()
if (child := os.fork()) == 0:
    print(*values, read(0), flush=True)
    os._exit(0)
os.waitpid(child, 0)
print(*{greenlet.get() for greenlet in [gevent.spawn(read, 0) for _ in range(8)]})
"""


def test_native_threads_leave_the_others_working(vault: VaultClient) -> None:
    vault.put("K", "value")
    done = subprocess.run([sys.executable, "-c", PATCH + THREAD_POOL], capture_output=True, text=True, timeout=240)
    assert (done.stdout, done.stderr) == ("value value\nvalue\n", "")
