"""Asking for a feature level."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .. import _api
from ..errors import HexrError, InvalidRequestError

if TYPE_CHECKING:
    from .transport import AsyncTransport


async def require_level(transport: AsyncTransport, level: int) -> None:
    """Raises UPGRADE_NEEDED if the cluster is below that level."""
    try:
        await transport.call(_api.require_level(level))
    except HexrError as err:
        if err.reason != "UNKNOWN_METHOD":
            raise
        text = "a node only supports feature level 0: an operator must upgrade all nodes, then run `hexrd upgrade finish`"
        raise InvalidRequestError(text, code="FAILED_PRECONDITION", reason="UPGRADE_NEEDED") from None
