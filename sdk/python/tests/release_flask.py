"""Flask's async views, which run each request on its own event loop. Run by `make test-python-hosts`."""

from __future__ import annotations

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

from flask import Flask

from hexr import AsyncVaultClient, VaultClient


def test_async_views_share_a_caching_client(vault: VaultClient) -> None:
    app, shared, together = Flask(__name__), AsyncVaultClient(cache_ttl=30), threading.Barrier(4)

    @app.get("/<path>")
    async def read(path: str) -> str:
        together.wait(120)
        return await shared.get(path)

    def get(path: str) -> str:
        return app.test_client().get(f"/{path}").text

    with ThreadPoolExecutor(4) as threads:
        for path in "ABCDE":
            vault.put(path, "v")
            assert list(threads.map(get, [path] * 4)) == ["v"] * 4
    asyncio.run(shared.close())
