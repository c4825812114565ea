"""Objects that belong to an event loop, such as the connections of a provider's library."""

# To the author of the provider's pool: connections to nodes turned out to need no event loop, so you are this file's only
# user. It is an untested start: change, merge or delete it as you like, and remove this comment. `_tasks.here`, `has_ended`,
# `in_thread`, `shielded`, `Lock` and `sleep` stay. `_retry` and `_wire` move into `_net`; I fix those imports when I merge.

from __future__ import annotations

from collections.abc import AsyncGenerator, Awaitable, Callable
from typing import Generic, TypeVar

from . import _fork, _tasks

T = TypeVar("T")


class PerLoop(Generic[T]):
    """One object for each event loop, which closes it when it shuts down. A forked child starts with none."""

    def __init__(self, make: Callable[[], T], close: Callable[[T], Awaitable[object]]) -> None:
        self._make, self._close = make, close
        self._kept: dict[object, tuple[T, AsyncGenerator[None]]] = {}
        self._inherited: list[object] = []
        _fork.register(self)

    async def get(self) -> T:
        loop = _tasks.here()
        if loop not in self._kept:
            made = self._make()
            keeper = self._keep(loop, made)
            self._kept[loop] = made, keeper
            await anext(keeper)
        return self._kept[loop][0]

    async def _keep(self, loop: object, made: T) -> AsyncGenerator[None]:
        """A loop has no shutdown hook, but it closes its unfinished generators."""
        try:
            yield
        finally:
            if self._kept.pop(loop, None):
                with _tasks.shielded():
                    await self._close(made)

    def forked(self) -> None:
        self._inherited.append(self._kept)  # closing them would end the parent's connections
        self._kept = {}
