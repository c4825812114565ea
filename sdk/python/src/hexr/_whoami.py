"""Asking a node which identity it maps an SVID to. Transports and `_identity` are given this function, since it uses both."""

from __future__ import annotations

from ._api import whoami
from ._config import addresses
from ._net import cluster
from ._spiffe import Declared
from ._sync.transport import Transport


def ask(spiffe_id: str, deadline: float, asked: cluster.Cluster | None = None) -> str:
    """The identity of one of this process's SVIDs, according to that cluster or to the environment's. It blocks."""
    transport = Transport(asked or cluster.shared(addresses(None)), Declared(spiffe_id=spiffe_id), None, ask)
    return transport.call(whoami(), deadline=deadline).taken_for
