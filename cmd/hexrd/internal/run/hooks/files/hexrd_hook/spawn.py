"""Finds the child processes that get a placeholder in an environment of their own."""

from __future__ import annotations

import contextlib
import os

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any


def popen(real: Callable[..., None]) -> Callable[..., None]:
    def patched(self: object, *args: Any, **options: Any) -> None:
        _complete(args[0] if args else options.get("args"), options)
        real(self, *args, **options)

    return patched


def in_loop(real: Callable[..., Any]) -> Callable[..., Any]:
    """Unlike asyncio, uvloop does not use Popen."""

    async def patched(self: object, protocol_factory: object, *command: Any, **options: Any) -> Any:
        _complete(command, options)
        return await real(self, protocol_factory, *command, **options)

    return patched


def _complete(command: Any, options: dict[str, Any]) -> None:
    """Replaces the option env if the child needs more variables."""
    if options.get("env") is None:
        return
    with contextlib.suppress(Exception):  # the real call reports wrong arguments
        env = {os.fsdecode(name): os.fsdecode(value) for name, value in options["env"].items()}
        words = [os.fsdecode(word) for word in (command if isinstance(command, (list, tuple)) else [command])]
        has_placeholder = any("hexr~" in text for text in [*env.values(), *words])
        if has_placeholder and "HEXR_HOOKS" not in env:
            from . import children  # slow to import

            options["env"] = {**env, **children.variables_for(env, words)}
