"""The connections to providers, which outlive a call of hexr_llm.

A pool is a transport of httpx, so it holds only sockets. Keys and cookies are in the clients that each call puts on top.
"""

from __future__ import annotations

import atexit
import os
from collections.abc import AsyncGenerator, Callable, Hashable
from typing import Any

from . import _fork


class Pools:
    """One pool for each route, shared by the process's threads and closed at its exit."""

    def __init__(self) -> None:
        self._pools: dict[Hashable, Any] = {}
        atexit.register(self._close)
        _fork.register(self)

    def get(self, route: Hashable, make: Callable[[], Any]) -> Any:
        return self._pools.get(route) or self._pools.setdefault(route, make())

    def forked(self) -> None:
        self._close()  # this sends nothing, so the parent's connections stay open

    def _close(self) -> None:
        pools, self._pools = self._pools, {}
        for transport in pools.values():
            # The transport's own close() takes a lock, which another thread may have held at the fork.
            for connection in transport._pool.connections:
                connection.close()


class AsyncPools:
    """One pool for each route and event loop, closed when that loop shuts down."""

    def __init__(self) -> None:
        self._of_trio: dict[Hashable, Any] = {}

    async def get(self, route: Hashable, make: Callable[[], Any]) -> Any:
        import asyncio  # a blocking program does not pay for this import

        from . import _tasks

        loop = _tasks.here()
        # An asyncio loop holds its own pools, so that one that a program merely drops is collected with them.
        pools = vars(loop).setdefault("_hexr_pools", {}) if isinstance(loop, asyncio.AbstractEventLoop) else self._of_trio
        owner = os.getpid()
        key = owner, loop, route

        async def close_at_shutdown() -> AsyncGenerator[None]:
            """A loop has no shutdown hook, but it closes its unfinished generators."""
            try:
                yield
            finally:
                if os.getpid() == owner:  # a child shares its parent's selector
                    pool, _ = pools.pop(key)
                    with _tasks.shielded():
                        await pool.aclose()

        if key not in pools:
            closer = close_at_shutdown()
            pools[key] = make(), closer
            await anext(closer)
        pool, _ = pools[key]
        return pool
