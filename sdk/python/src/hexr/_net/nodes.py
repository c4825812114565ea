"""Where a cluster's nodes are, and which one calls go to."""

from __future__ import annotations

import random
import time
from collections.abc import Collection

from .._config import Address

_REFRESH_EVERY = 60.0  # seconds between questions for the members' addresses
_SHEDDING_LASTS = 30.0  # seconds in which calls leave a node only once because it sheds
_SLOW_HANDSHAKE = 1.0  # seconds
_REST_FACTOR, _LONGEST_REST = 10, 30.0  # of the pause after slow handshakes
_DOWN_AFTER = 1.0  # seconds that a distant node may need to accept a connection after its turn


class Nodes:
    """A ring of addresses, each with a ring of DNS records. Calls go to the first record of the first address.

    Threads share it without a lock: a lost update costs at most one attempt at the wrong node.
    """

    def __init__(self, given: tuple[Address, ...]) -> None:
        self.given = given
        self.addresses = shuffled(dict.fromkeys(given))
        self.proven = frozenset(given)  # were given, or have led to a node; the members' own addresses may be firewalled
        self.epoch = 0  # rises whenever calls move, which retires all earlier connections
        self.failures = 0  # nodes that were left since a call was served
        self.crowded_until = 0.0  # until then, calls share the connections that work instead of adding more
        self._was_slow = False  # the latest handshake
        self._records: dict[Address, tuple[Address, ...]] = {}
        self._down_since: dict[Address, float] = {}  # by record
        self._left_shedding: dict[Address, float] = {}  # when, by record
        self._refresh_at = 0.0  # with the first call: the next one may come after this node has died

    def copy(self) -> Nodes:
        """Nodes that begin where these are, and from then on fail over and learn by themselves."""
        other = Nodes(self.given)
        other.addresses, other.proven, other._records = self.addresses, self.proven, self._records.copy()
        return other

    def round(self, number: int) -> list[Address]:
        """The addresses for one round of a race: the current one, the other proven ones, and one unproven one."""
        current, *others = self.addresses
        proven = [address for address in others if address in self.proven]
        unproven = [address for address in others if address not in proven]
        return [current, *proven, unproven[number % len(unproven)]] if unproven else [current, *proven]

    def resolved(self, address: Address, records: Collection[Address]) -> tuple[Address, ...]:
        """Notes a lookup's result, and returns it in the order of the ring."""
        known = [record for record in self._records.get(address, ()) if record in records]
        self._records[address] = ring = tuple(dict.fromkeys((*known, *shuffled(records))))
        return ring

    def choose(self, address: Address, record: Address, epoch: int) -> int:
        """Moves calls to the winner of a race that began in that epoch, unless they have moved since.
        Returns the epoch that the winner belongs to."""
        self.proven |= {address}
        records = self._records_of(address)
        if (self.addresses[0], records[0]) == (address, record):
            return self.epoch
        if epoch != self.epoch:
            return epoch
        self._records[address] = _starting_at(records, record)
        self._move(_starting_at(self.addresses, address))
        return self.epoch

    def leave(self, epoch: int | None) -> None:
        """Moves calls to the next node, unless they have moved since that epoch. One unproven address follows each round of
        the proven ones. A lone proven address comes twice, since it may be a load balancer that chooses another node."""
        if epoch != self.epoch:
            return
        self.failures += 1
        current, *others = self.addresses
        record, *other_records = self._records_of(current)
        self._records[current] = (*other_records, record)
        in_round = self.failures % max(2, len(self.proven)) != 0
        due = [address for address in (*others, current) if (address in self.proven) == in_round]
        self._move(tuple(dict.fromkeys((*due[:1], *others, current))))

    def may_leave_shedding(self, epoch: int | None) -> bool:
        """Whether to leave a node that has shed a call in that epoch. Each move costs other nodes handshakes, which would
        deepen an overload of all of them."""
        now, record = time.monotonic(), self._records_of(self.addresses[0])[0]
        self._left_shedding = {left: at for left, at in self._left_shedding.copy().items() if now - at < _SHEDDING_LASTS}
        if epoch != self.epoch or record in self._left_shedding:
            return False
        self._left_shedding[record] = now
        return True

    def note_handshake(self, took: float) -> None:
        """One slow handshake may be a lost packet. After two in a row, the nodes are short of CPU, and more connections would
        only cost them more."""
        is_slow = took > _SLOW_HANDSHAKE
        rest = min(_REST_FACTOR * took, _LONGEST_REST) if is_slow and self._was_slow else 0.0
        self.crowded_until, self._was_slow = time.monotonic() + rest, is_slow

    def _move(self, addresses: tuple[Address, ...]) -> None:
        self.addresses = addresses
        self.epoch += 1
        self._refresh_at = 0.0

    def _records_of(self, address: Address) -> tuple[Address, ...]:
        return self._records.get(address) or (address,)

    def served(self) -> None:
        """The cluster works, so earlier failures say nothing about the next one."""
        self.failures = 0
        self._down_since.clear()

    def note(self, record: Address, accepted: bool) -> None:
        """Notes whether something listens there. A name that does not resolve is its own record."""
        if accepted:
            self._down_since.pop(record, None)
        else:
            self._down_since.setdefault(record, time.monotonic())

    def down(self) -> set[Address]:
        """The proven addresses at which nothing listens."""
        now = time.monotonic()
        records = {record for record, since in self._down_since.copy().items() if now - since >= _DOWN_AFTER}
        return {address for address in self.proven if records.issuperset(self._records_of(address))}

    def begin_refresh(self) -> bool:
        """Whether the caller is to ask a node where the members are: it is time, and no other call does."""
        now = time.monotonic()
        if now < self._refresh_at:
            return False
        self._refresh_at = now + _REFRESH_EVERY
        return True

    def learn(self, members: tuple[Address, ...]) -> None:
        """Takes over where the members are. The node that calls go to stays, since it answers. So do the given
        addresses: a name may lead to other nodes later."""
        self.addresses = addresses = tuple(dict.fromkeys((self.addresses[0], *shuffled(members), *self.given)))
        self.proven = self.proven.intersection(addresses)
        self._records = {address: ring for address, ring in self._records.copy().items() if address in addresses}


def shuffled(addresses: Collection[Address]) -> tuple[Address, ...]:
    """Differs between replicas, even if their program calls random.seed."""
    return tuple(random.SystemRandom().sample(list(addresses), len(addresses)))


def _starting_at(ring: tuple[Address, ...], first: Address) -> tuple[Address, ...]:
    if first not in ring:
        return (first, *ring)
    index = ring.index(first)
    return ring[index:] + ring[:index]
