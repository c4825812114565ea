"""Usage: rotation_program.py EXAMPLE [STEP]

Runs the manual's example with a short lease. It pauses the first time that it reaches STEP, and obeys lines on standard input.
"""

import runpy
import sys
import threading
from collections.abc import Callable
from typing import Any

import psycopg
from hexr.vault import Rotator, VaultClient
from psycopg_pool import ConnectionPool

proceed = threading.Event()
add = Rotator.add


def reach(step: str) -> None:
    print(step)
    if step in sys.argv[2:] and not proceed.is_set():
        print("paused")
        proceed.wait()


def stepped(name: str, function: Callable[..., Any]) -> Callable[..., Any]:
    def call(*args: Any) -> Any:
        if threading.current_thread().name != "hexr-rotator":
            return function(*args)
        reach(f"before-{name}")
        result = function(*args)
        reach(f"after-{name}")
        return result

    return call


def add_with_steps(self: Rotator, path: str, generate: Callable[[], str], **functions: Callable[..., Any]) -> Rotator:
    def generate_once() -> str:
        with VaultClient() as vault:  # from here on, only the staged version can make a Rotator continue
            vault.set_rotation(path, "90d")
        return generate()

    functions = {name: stepped(name, function) for name, function in functions.items()}
    return add(self, path, stepped("generate", generate_once), lease=1, **functions)


def serve(pool: ConnectionPool) -> None:
    print("serving")
    for line in sys.stdin:
        if line == "proceed\n":
            proceed.set()
            print("proceeding")
        else:
            pool.drain()
            with pool.connection(timeout=120) as connection:
                print("logged in as", connection.execute("select current_user").fetchall()[0][0])


Rotator.add = add_with_steps
psycopg.Connection.commit = stepped("sql-commit", psycopg.Connection.commit)
runpy.run_path(sys.argv[1], {"serve": serve})
