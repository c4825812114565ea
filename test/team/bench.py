"""Compares a broker on the job's machine with one that is a round trip of 20 ms away."""

from statistics import median

from company import COMPANY, on_runner, renew_token, start_broker
from shell import Shell

ROUNDS = 3
LOADS = ((1, 0.02, 60), (16, 0.2, 15), (1, 2.5, 2))  # callers, seconds between a caller's requests, and its requests


def test_round_trips(sh: Shell) -> None:
    socket = sh.directory / "broker.sock"
    start_broker(sh, "local", "$BROKER", f"--listen {socket}")
    sh.start("distance", f'node "$HERE/relay.cjs" {COMPANY}:7454 127.0.0.1:7444 10')
    sh.expect("distance", "listening")
    brokers = {"local": str(socket), "0 ms away": "tls://broker.acme.test:7444", "20 ms away": "tls://broker.acme.test:7454"}
    for callers, pause, requests in LOADS:
        took: dict[str, list[float]] = {name: [] for name in brokers}
        for _ in range(ROUNDS):
            renew_token(sh)
            for name, address in brokers.items():
                run = f'hexrd run --broker {address} --proxy=false -- "$PYTHON" "$HERE/load.py" {callers} {pause} {requests}'
                took[name].append(float(sh(on_runner(sh, run))))
        print(
            f"\n{callers} callers, {pause} s apart:", ", ".join(f"{name} {median(ms):.1f} ms" for name, ms in took.items())
        )
