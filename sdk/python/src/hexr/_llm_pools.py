"""The connections to providers, which outlive a call of hexr_llm."""

from __future__ import annotations

import atexit
import os
import threading
from collections.abc import AsyncGenerator, Callable, Hashable
from http.cookiejar import CookieJar
from typing import Any

from . import _fork, _threads


class _NoCookies(CookieJar):
    def extract_cookies(self, response: object, request: object) -> None:
        """The next call may use another account's key."""


class Pool:
    """A client of httpx that keeps only connections, and asks the environment for nothing."""

    def __init__(self, make_client: Callable[..., Any], transport: Any) -> None:
        self.transport = transport  # without one, anthropic 0.100 reads the environment's proxies despite trust_env
        self.client = make_client(transport=transport, cookies=_NoCookies(), follow_redirects=False, trust_env=False)


class Pools:
    """One pool for each route, shared by the process's threads and closed at its exit."""

    def __init__(self) -> None:
        self._pools: dict[Hashable, Pool] = {}
        atexit.register(self._close)
        _fork.register(self)

    def get(self, route: Hashable, make: Callable[[], Pool]) -> Pool:
        pools, hub = self._pools, _threads.hub()
        if hub is not None and not hub.main_hub:  # a thread of gevent's pool, whose connections must end with it
            pools = hub.__dict__.setdefault(f"_hexr_pools_{os.getpid()}", {})
        if route not in pools:
            pool = make()
            # The garbage collector may close an abandoned stream while this thread holds httpcore's lock.
            pool.transport._pool._optional_thread_lock = threading.RLock()
            pools.setdefault(route, pool)
        return pools[route]

    def forked(self) -> None:
        self._close()  # this sends nothing, so the parent's connections stay open

    def _close(self) -> None:
        pools, self._pools = self._pools, {}
        for pool in pools.values():
            # The transport's own close() takes a lock, which another thread may have held at the fork.
            for connection in pool.transport._pool.connections:
                connection.close()


class AsyncPools:
    """One pool for each route and event loop, closed when that loop shuts down."""

    def __init__(self) -> None:
        self._of_trio: dict[Hashable, tuple[Pool, AsyncGenerator[None]]] = {}

    async def get(self, route: Hashable, make: Callable[[], Pool]) -> Pool:
        import asyncio  # a blocking program does not pay for this import

        from . import _tasks

        loop = _tasks.here()
        pools = self._of_trio
        if isinstance(loop, asyncio.AbstractEventLoop):  # a program may just drop it, and its pools must go with it
            pools = vars(loop).setdefault("_hexr_pools", {})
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
                        await pool.transport.aclose()

        if key not in pools:
            closer = close_at_shutdown()
            pools[key] = make(), closer
            await anext(closer)
        pool, _ = pools[key]
        return pool
