"""The Python client of the faults table. It works like faultworker.go."""

import json
import sys
import time
from collections import Counter
from collections.abc import Callable
from functools import partial

from hexr import HexrError, VaultClient

DAMAGE_SECRETS = 1000

Call = Callable[[], object]


def run(calls: list[Call]) -> dict[str, object]:
    errors: Counter[str] = Counter()
    slowest = 0.0
    for call in calls:
        began = time.monotonic()
        try:
            call()
        except HexrError as err:
            errors[f"{type(err).__name__} {err.reason}"] += 1
        slowest = max(slowest, time.monotonic() - began)
    return {"errors": errors, "latency": {"max_us": int(slowest * 1e6)}}


def main() -> None:
    with VaultClient() as vault:
        get, put = partial(vault.get, "k"), partial(vault.put, "k", "v")
        read_all: list[Call] = []
        for i in range(DAMAGE_SECRETS):
            read_all += [partial(vault.get, f"large/{i}"), put]
        workloads: dict[str, list[Call]] = {"get": [get], "put": [put], "read-all": read_all}
        put()
        get()
        print(json.dumps({"ready": "Python"}), flush=True)
        for order in sys.stdin:
            print(json.dumps({"rate": run(workloads[json.loads(order)["workload"]])}), flush=True)


main()
