"""The SVIDs of one fetch, and the identities that the cluster maps them to."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ._spiffe import Declared, says_itself
from .errors import AccessDeniedError, HexrError, IdentityError

if TYPE_CHECKING:
    import ssl

Ask = Callable[[str, float], str]  # asks a node, before a deadline, which identity it maps a SPIFFE ID to


@dataclass(frozen=True)
class Svid:
    """One identity, ready for use."""

    spiffe_id: str
    cluster_domain: str  # the trust domain of the nodes that it is for
    tls: ssl.SSLContext
    expires: float  # Unix time
    chain: bytes = field(repr=False)
    authorities: bytes = field(repr=False)


@dataclass(frozen=True)
class Fetched:
    svids: dict[str, Svid]
    expires: float  # of the first to expire
    due: float  # on the monotonic clock: fetched again in the background from then on
    expired: frozenset[str]  # the SPIFFE IDs that were left out
    taken_for: dict[str, str] = field(default_factory=dict[str, str])  # by SPIFFE ID, as far as it was asked for
    denied: set[str] = field(default_factory=set[str])  # SPIFFE IDs that the cluster would not name, such as blocked ones
    refused: bool = False  # the next call asks for newer ones first

    def is_current(self) -> bool:
        return not self.refused and time.time() < self.expires

    def has_role(self, declared: Declared) -> bool:
        """Whether a role is declared and its SVID is known, so that denied SVIDs do not matter."""
        return bool(declared.process) and any(declared.matches(name) for name in list(self.taken_for.values()))

    def lacks(self, declared: Declared) -> bool:
        """Whether no SVID is known to be the declared role's, or main's for code without a role."""
        role = declared.or_main()
        return not declared.spiffe_id and not any(role.matches(self.taken_for.get(it, it)) for it in self.svids)

    def needs_names(self, declared: Declared) -> bool:
        """Whether the choice of an SVID depends on what the cluster maps them to."""
        undecided = len(self.svids) > 1 and not declared.spiffe_id
        return undecided or declared.names_agent()

    def names(self, declared: Declared, ask: Ask, deadline: float) -> Mapping[str, str]:
        """What each SVID is mapped to, where that matters. Only the nodes know, unless its ID has
        hexrd's own form; they are asked again when the SVIDs are fetched again."""
        if not self.needs_names(declared):
            return {spiffe_id: spiffe_id for spiffe_id in self.svids}
        unknown: HexrError | None = None
        for spiffe_id, svid in self.svids.items():
            if spiffe_id in self.taken_for or spiffe_id in self.denied and self.has_role(declared):
                continue
            try:
                known = says_itself(spiffe_id, svid.cluster_domain)
                self.taken_for[spiffe_id] = spiffe_id if known else ask(spiffe_id, deadline)
            except IdentityError as err:
                unknown = err.with_traceback(None)  # perhaps another SVID is the declared one
            except AccessDeniedError as err:
                if not declared.process:  # the code of a blocked main must not run as the remaining role
                    raise
                self.denied.add(spiffe_id)
                unknown = err.with_traceback(None)
        if unknown is not None and not any(declared.matches(name) for name in self.taken_for.values()):
            if declared.process and isinstance(unknown, IdentityError):
                unknown.add_note(f"if that SVID is not meant for {declared}, register that role with your Workload API")
            raise unknown
        # Remember those that the cluster doesn't know, such as a mesh's. Otherwise every call would ask again.
        for spiffe_id in self.svids.keys() - self.denied:
            self.taken_for.setdefault(spiffe_id, spiffe_id)
        return self.taken_for
