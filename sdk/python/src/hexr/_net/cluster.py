"""What the clients of a process share about a cluster."""

from __future__ import annotations

import functools
import threading
import time

from .. import _fork, _threads
from .._config import Address
from .._svids import Svid
from .nodes import Nodes
from .pool import Pool

_UNUSED_AFTER = 60.0  # seconds


class Cluster:
    """A cluster's nodes, and a pool for each of the process's identities. Safe over threads and fork."""

    def __init__(self, nodes: Nodes) -> None:
        self.nodes = nodes
        self._lock = threading.RLock()
        self._pools: dict[tuple[str, object], Pool] = {}
        _fork.register(self)

    def pool(self, svid: Svid) -> Pool:
        """The pool for exactly that certificate and trust bundle."""
        key = svid.spiffe_id, _threads.hub()
        with self._lock:
            pool = self._pools.get(key)
            if pool is not None:
                if pool.svid is svid:
                    return pool
                pool.retire()
                self.nodes.leave(pool.epoch)  # a renewal needs a handshake anyway, so it spreads a fleet after a restart
            self._retire_unused()
            pool = self._pools[key] = Pool(self.nodes, svid)
            return pool

    def _retire_unused(self) -> None:
        for key, pool in list(self._pools.items()):
            if time.monotonic() - pool.claimed_at > _UNUSED_AFTER:
                self._pools.pop(key).retire()

    def close(self) -> None:
        """For a cluster that is not shared. A later call makes new connections."""
        with self._lock:
            pools, self._pools = self._pools, {}
        for pool in pools.values():
            pool.close()

    def forked(self) -> None:
        self._lock, self._pools = threading.RLock(), {}


def private(addresses: tuple[Address, ...]) -> Cluster:
    return Cluster(Nodes(addresses))


# The process's Cluster for these addresses. One that drops out of this cache lives as long as its clients.
shared = functools.lru_cache(maxsize=16)(private)
