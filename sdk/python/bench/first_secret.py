"""The time from starting Python to its first secret, beside an empty Python program.

    make bench-python

Each program prints a secret of one dev cluster, and the clock stops when that line arrives. The two take turns, so
that changes in the machine's load affect all of them. CPU time includes the exit.
"""

from __future__ import annotations

import os
import resource
import ssl
import statistics
import subprocess
import sys
import tempfile
import time
import venv
from importlib.metadata import distribution
from pathlib import Path

from hexr import VaultClient
from hexr._workload import fetch
from hexr.testing import DevCluster

ROUNDS = 11
REPOSITORY = Path(__file__).resolve().parents[3]
# What pip installs with the SDK when no extra is named.
REQUIRED = ("anyio", "certifi", "h11", "h2", "hpack", "httpcore", "hyperframe", "idna", "typing_extensions")

VALUE = "the-value"
EMPTY = f"print({VALUE!r})"
CLIENT = """
from hexr.vault import VaultClient
print(VaultClient().get("K"))
"""
AGENT = """
from hexr import hexr_agent
from hexr.vault import VaultClient

@hexr_agent(name="bench", tenant="acme")
def main():
    print(VaultClient().get("K"))

main()
"""


def minimal_python(directory: Path) -> str:
    """Creates an environment with only the required packages, linked from this one."""
    venv.create(directory, symlinks=True)
    (packages,) = directory.glob("lib/*/site-packages")
    for package in map(distribution, REQUIRED):
        for name in {file.parts[0] for file in package.files} - {"..", "__pycache__"}:
            (packages / name).symlink_to(package.locate_file(name))
    return str(directory / "bin" / "python")


def certificate_files(directory: Path, socket: str) -> dict[str, str]:
    """Writes the socket's SVID to files, and returns the variables that name them."""
    (svid,) = fetch(socket, 30)
    files = {"CERT": svid.chain, "KEY": svid.key, "CA": ssl.DER_cert_to_PEM_cert(svid.authorities).encode()}
    for name, content in files.items():
        (directory / name).write_bytes(content)
    return {f"HEXR_{name}_FILE": str(directory / name) for name in files}


def children_cpu() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def run(command: list[str], env: dict[str, str]) -> tuple[float, float]:
    """Returns the seconds until the program printed the value, and its CPU seconds."""
    began, cpu = time.perf_counter(), children_cpu()
    with subprocess.Popen(
        command, env=env, cwd=env["HOME"], text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE
    ) as program:
        line = program.stdout.readline()
        elapsed = time.perf_counter() - began
        _, errors = program.communicate()
    if program.returncode or line != VALUE + "\n":
        sys.exit(f"{command} printed {line!r} and exited with {program.returncode}\n{errors}")
    return elapsed, children_cpu() - cpu


def compare(what: str, python: list[str], program: str, env: dict[str, str]) -> None:
    env = {**env, "PYTHONPATH": str(REPOSITORY / "sdk/python/src")}
    commands = [[*python, "-uc", code] for code in (program, EMPTY)]
    _, *rounds = ([run(command, env) for command in commands] for _ in range(1 + ROUNDS))  # the first caches the bytecode
    (elapsed, cpu), (empty, _) = (map(statistics.median, zip(*runs, strict=True)) for runs in zip(*rounds, strict=True))
    print(f"{what:31} {elapsed * 1e3:3.0f} ms (CPU {cpu * 1e3:3.0f} ms)   empty {empty * 1e3:3.0f} ms")


def main() -> None:
    with tempfile.TemporaryDirectory() as temporary, DevCluster(nodes=3) as cluster:
        home = Path(temporary)
        identity = cluster.identity("acme/bench")
        os.environ.update(identity)
        with VaultClient() as vault:
            vault.put("K", VALUE)
        env = {"HOME": temporary, "PYTHONPYCACHEPREFIX": str(home / "bytecode"), "HEXR_ADDR": identity["HEXR_ADDR"]}
        socket, files = env | identity, env | certificate_files(home, identity["SPIFFE_ENDPOINT_SOCKET"])
        print(f"From starting Python to its first secret, medians of {ROUNDS}:")
        minimal = minimal_python(home / "venv")
        compare("no extras, Workload API", [minimal], CLIENT, socket)
        compare("no extras, certificate files", [minimal], CLIENT, files)
        compare("no extras, including hexrd run", [cluster.program, "run", "--", minimal], CLIENT, socket)
        compare("extras and trio, Workload API", [sys.executable], CLIENT, socket)
        compare("extras and trio, @hexr_agent", [sys.executable], AGENT, socket)


if __name__ == "__main__":
    main()
