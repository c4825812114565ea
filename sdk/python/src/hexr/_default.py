"""The process's own clients: one for each agent that runs in it."""

from __future__ import annotations

import os
import threading
from typing import TYPE_CHECKING

from . import _context
from ._sync.client import VaultClient

if TYPE_CHECKING:
    from ._async.client import AsyncVaultClient

# Where it talks to, and who it says that it is.
_Key = tuple[_context.Agent | None, str | None, str | None, str | None, str | None]

_clients: dict[_Key, VaultClient] = {}


class _OfThread(threading.local):
    """Each thread has its own asynchronous clients."""

    def __init__(self) -> None:
        self.clients: dict[_Key, AsyncVaultClient] = {}


_asynchronous = _OfThread()


def _key() -> _Key:
    env = os.environ.get
    return _context.current(), env("HEXR_ADDR"), env("HEXR_VAULT_URL"), env("HEXR_TENANT"), env("HEXR_AGENT_NAME")


def client() -> VaultClient:
    """The client that functions and decorators use. It is not to be closed."""
    key = _key()
    return _clients.get(key) or _clients.setdefault(key, VaultClient())


def async_client() -> AsyncVaultClient:
    """The same for coroutines."""
    from ._async.client import AsyncVaultClient  # it brings asyncio

    key = _key()
    clients = _asynchronous.clients
    return clients.get(key) or clients.setdefault(key, AsyncVaultClient())
