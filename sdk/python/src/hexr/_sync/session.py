# Generated from _async/session.py by scripts/unasync.py.
"""What a client keeps for each role that it acts as."""

from __future__ import annotations

import weakref
from functools import partial

from .. import _threads, _whoami
from .._cache import Cache
from .._cache_watcher import CacheWatcher
from .._config import Address
from .._net import cluster
from .._roles.shared import SharedOnly
from .._spiffe import Declared
from .transport import Transport


class Session:
    """One role's transport and cache."""

    def __init__(self, addresses: tuple[Address, ...], timeout: float | None, cache_ttl: float, declared: Declared) -> None:
        self.transport = Transport(cluster.shared(addresses), declared, timeout, _whoami.ask)
        self.cache = Cache(cache_ttl, partial(_threads.Limit, 1))
        self.watcher = CacheWatcher(self.cache, self.transport)
        self.shared_only = SharedOnly(declared, addresses, timeout) if declared.barred else None
        self._monitor: Transport | None = None
        weakref.finalize(self, self.watcher.stop)

    def health_transport(self) -> Transport:
        """A client that is made only to check a node's health must ask that node, wherever the process's calls have moved."""
        calls = self.transport
        if calls.svid is not None:
            return calls
        if self._monitor is None:
            self._monitor = Transport(cluster.private(calls.nodes.given), calls.declared, calls.timeout, _whoami.ask)
        return self._monitor

    def close(self) -> None:
        if self.cache.ttl > 0:
            with _threads.shielded():
                _threads.in_thread(self.watcher.close)
        if self._monitor is not None:
            self._monitor.cluster.close()
