"""Asking a node which identity it maps an SVID to. Transports and `_identity` are given this function, since it uses both."""

from __future__ import annotations

from ._api import whoami
from ._config import addresses
from ._retry import Nodes
from ._spiffe import Declared
from ._sync.transport import Transport


def ask(spiffe_id: str, deadline: float, nodes: Nodes | None = None) -> str:
    """The identity of one of this process's SVIDs, according to these nodes or to those of the environment. It blocks."""
    transport = Transport(nodes or Nodes(addresses(None)), Declared(spiffe_id=spiffe_id), None, ask)
    try:
        return transport.call(whoami(), deadline=deadline).taken_for
    finally:
        transport.close()
