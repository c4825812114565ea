"""The Python load of `make bench-fleet`. main.go describes its input and output.

A process has one identity, so all replicas use HEXR_CERT_FILE.
"""

import json
import queue
import random
import sys
import threading
import time
from typing import Any

from hexr import HexrError, VaultClient
from hexr._net import cluster

# Each replica stands for a process, so its client shares nothing with the others.
vars(cluster)["shared"] = cluster.private

events: queue.SimpleQueue[dict[str, object]] = queue.SimpleQueue()


def add(kind: str, began: int, error: str = "") -> None:
    events.put({"Kind": kind, "Began": began, "Took": time.time_ns() - began, "Error": error})


def read(vault: VaultClient, kind: str) -> None:
    began = time.time_ns()
    try:
        vault.get("k")
    except HexrError as err:
        add(kind, began, str(err))
    else:
        add(kind, began)


def watch(vault: VaultClient) -> None:
    try:
        with vault.watch() as changes:
            add("watch", time.time_ns())
            for _ in changes:
                read(vault, "change")
    except HexrError as err:
        add("watch", time.time_ns(), str(err))


def run(replica: dict[str, Any]) -> None:
    time.sleep(replica["Delay"] / 1e9)
    vault = VaultClient(cache_ttl=0)
    for _ in range(replica["FirstReads"]):
        read(vault, "read")
    if replica["Watches"]:
        threading.Thread(target=watch, args=(vault,), daemon=True).start()
    every = replica["Every"] / 1e9
    phase = random.uniform(0, every)
    while True:
        time.sleep((phase - time.monotonic()) % every)
        read(vault, "read")


# Each thread that waits for the GIL wakes up at this interval. With hundreds of them, the default would take a whole core.
sys.setswitchinterval(1)
for listed in json.loads(sys.stdin.readline()):
    threading.Thread(target=run, args=(listed,), daemon=True).start()
for _ in sys.stdin:
    print(json.dumps([events.get() for _ in range(events.qsize())]), flush=True)
