"""How calls reach a node. docs/decisions/0011-fleets.md explains the rules.

A transport borrows a `connection` from a `pool` of its `cluster`. If none is idle, the pool's thread runs a `race` over the
`nodes`. Sockets never block and belong to no event loop, so the blocking and the asynchronous client share all of this.
"""
