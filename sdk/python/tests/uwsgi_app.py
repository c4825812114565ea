"""A service that uses the SDK at import, before uWSGI forks its workers. Run by release_uwsgi.py."""

from __future__ import annotations

import asyncio
import os
import sys
import time

from flask import Flask

from hexr import AsyncVaultClient, VaultClient, async_hexr_llm, hexr_llm

application = Flask(__name__)
kept, cached = VaultClient(), VaultClient(cache_ttl=3600)


@application.get("/ask/<path>")
def ask(path: str) -> list[str]:
    with VaultClient() as own:
        return [own.get(path), kept.get_many([path])[path], hexr_llm(provider="openai", model="gpt-4o", prompt=path).text]


@application.get("/ask-async/<path>")
def ask_async(path: str) -> list[str]:
    async def main() -> list[str]:
        vault, answer = AsyncVaultClient(), await async_hexr_llm(provider="openai", model="gpt-4o", prompt=path)
        return [await vault.get(path), (await vault.get_many([path]))[path], answer.text]

    return asyncio.run(main())


@application.get("/cached")
def read_cached() -> dict[str, object]:
    secret = cached.get_secret("ROTATED")
    return {"worker": os.getpid(), "value": secret.reveal(), "is_cached": cached.get_secret("ROTATED") is secret}


@application.get("/rotate")
def rotate() -> list[int]:
    return [kept.rotate("ROTATED", lambda: "new").version]


for number in range(int(os.environ["SECRETS"])):
    kept.put(f"K{number}", f"value of K{number}")
kept.put("ROTATED", "old")
read_cached()
ask_async("K0")
ask("K0")

# uWSGI forks without holding the GIL, and a worker never starts if another thread had it just then. So the cache's thread
# is stopped at its lock, which every worker then inherits in the locked state.
cached._cache._lock.acquire()
watcher = cached._watcher._run.thread
while sys._current_frames()[watcher.ident].f_globals["__name__"] != "hexr._cache":
    time.sleep(0.01)
