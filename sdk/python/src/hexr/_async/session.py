"""What a client keeps for each role that it acts as."""

from __future__ import annotations

import weakref
from functools import partial

from .. import _tasks, _whoami
from .._cache import Cache
from .._cache_watcher import CacheWatcher
from .._config import Address
from .._retry import Nodes
from .._roles.shared import SharedOnly
from .._spiffe import Declared
from .transport import AsyncTransport


class AsyncSession:
    """One role's connections and cache."""

    def __init__(self, addresses: tuple[Address, ...], timeout: float | None, cache_ttl: float, declared: Declared) -> None:
        self.transport = AsyncTransport(Nodes(addresses), declared, timeout, _whoami.ask)
        self.cache = Cache(cache_ttl, partial(_tasks.Semaphore, 1))
        self.watcher = CacheWatcher(self.cache, self.transport)
        self.shared_only = SharedOnly(declared, addresses, timeout) if declared.barred else None
        _tasks.when_collected(self, self.transport.close)
        weakref.finalize(self, self.watcher.stop)

    async def close(self) -> None:
        with _tasks.shielded():
            await _tasks.in_thread(self.watcher.close)
        await self.transport.close()
