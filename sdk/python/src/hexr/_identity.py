"""The SVIDs of this process, from the SPIFFE Workload API or from certificate files.

Behind an idle Source there is no thread and no open connection: it fetches when
it is asked and what it has is old. So a fork finds nothing to inherit, a renewal
is seen before the SVID expires, and a changed bundle within a minute of use.
"""

from __future__ import annotations

import contextlib
import math
import os
import threading
import time
from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from . import _context, _descriptors, _fork, _issuer, _rolesfile, _threads
from ._api import NOT_REACHED
from ._arrivals import Arrivals
from ._config import HOW_TO_RUN
from ._issuer import Issuer
from ._spiffe import Declared, Identity, trust_domain
from ._svids import Ask, Fetched, Svid
from .errors import HexrError, IdentityError, UnavailableError

if TYPE_CHECKING:
    from ._workload import Raw

TIMEOUT = 5.0  # for an SVID that can't be done without
FIRST_TIMEOUT = 30.0  # for the first one, if the Workload API listens: SPIRE can need 10 s for a new pod
_MAX_AGE = 60.0  # a bundle may change without the SVID
_RETRY = 0.1  # while nothing else can be done
_RETRY_RENEWAL = 1.0

ANYBODY = Declared()

_SAID = {
    "MISSING": "no SPIFFE Workload API at SPIFFE_ENDPOINT_SOCKET: check that its server is running and its socket is "
    f"mounted. On a developer's machine, {HOW_TO_RUN}",
    "DENIED": "the SPIFFE Workload API has no SVID for this process: check that it is registered (selectors, user, container)",
    "NO_DESCRIPTORS": _descriptors.EXHAUSTED,
    "SILENT": "the SPIFFE Workload API did not respond in time: check that its server is healthy",
    "UNUSABLE": "the SPIFFE Workload API returned an invalid SVID or bundle",
    "NOT_FEDERATED": "the SPIFFE Workload API has no bundle for the trust domain in HEXR_TRUST_DOMAIN: check that this process's "
    "trust domain federates with it, and that its registration entry has -federatesWith",
}
_NOT_YET = (_SAID["DENIED"], _SAID["SILENT"])
_UNUSABLE_FILES = "the key in HEXR_KEY_FILE does not match HEXR_CERT_FILE, or a certificate is damaged"


class _Files(NamedTuple):
    cert: str
    key: str
    ca: str


_Origin = str | _Files  # a str is the address of a Workload API


class Source:
    """The SVIDs that one Workload API or set of files gives to this process. Safe over threads and fork."""

    def __init__(self, origin: _Origin, cluster_domain: str) -> None:
        self._origin, self._cluster_domain = origin, cluster_domain
        self._issuer = _issuer.at(origin) if isinstance(origin, str) else Issuer.FILES
        self.may_gain_roles = self._issuer is Issuer.OUTSIDE
        self.changes = 0  # of the set of identities; after one, code without a role may have another
        self._arrivals = Arrivals(self.may_gain_roles)
        self._fetched: Fetched | None = None
        self._fetching = _threads.Lock()
        _fork.register(self)

    def svid(self, declared: Declared, ask: Ask, deadline: float = math.inf) -> Svid:
        """The valid SVID that matches. Waits for one at most TIMEOUT or FIRST_TIMEOUT; IdentityError then,
        and where the declared identity is another. ask is called for the SVIDs whose
        identity only the nodes know. UnavailableError at the deadline, which is on the
        monotonic clock. A young process also waits for a declared role that is late."""
        self.look_again(declared, deadline)
        fetched = self._current(deadline)
        if self._awaits(fetched, declared):
            fetched = self._await_role(fetched, declared, ask, deadline)
        try:
            return self._choose(fetched, declared, fetched.names(declared, ask, deadline))
        except IdentityError:  # a new SVID or identity rule may help, so the next call asks again
            self.refused()
            raise

    def ready(self, declared: Declared = ANYBODY) -> bool:
        """Whether svid() would not wait."""
        fetched = self._fetched
        if fetched is None or not fetched.is_current() or self.should_look(declared) or self._awaits(fetched, declared):
            return False
        unnamed = fetched.svids.keys() - fetched.taken_for.keys()
        only_denied_others = unnamed <= fetched.denied and fetched.has_role(declared)
        return not fetched.needs_names(declared) or not unnamed or only_denied_others

    def expects(self, declared: Declared) -> bool:
        """Whether svid() would wait for the declared role if it were missing."""
        return self._arrivals.expects(declared.process)

    def should_look(self, declared: Declared) -> bool:
        """Whether the code's role may have arrived since the last fetch."""
        fetched = self._fetched
        return fetched is not None and self._arrivals.look_is_due() and fetched.lacks(declared)

    def look_again(self, declared: Declared, deadline: float) -> None:
        """Fetches the SVIDs if should_look says so."""
        fetched = self._fetched
        if self.should_look(declared):
            self._fetch_now(fetched, deadline)

    def known(self, declared: Declared) -> Identity | None:
        """Who svid() would be, as far as that is known without asking anybody."""
        fetched = self._fetched
        if fetched is None:
            return None
        names = {spiffe_id: fetched.taken_for.get(spiffe_id, spiffe_id) for spiffe_id in fetched.svids}
        try:
            spiffe_id = declared.choose(names)
        except IdentityError:
            return None
        return Identity(spiffe_id, names[spiffe_id])

    def identities(self) -> list[Identity]:
        """All of the process's identities, as far as they are known without asking anybody."""
        fetched = self._fetched
        return [Identity(it, fetched.taken_for.get(it, it)) for it in fetched.svids] if fetched else []

    def refused(self) -> None:
        """A server refused what we have, or we refused it: the next svid() fetches. What we have stays in case that
        fails, since other nodes may still accept it."""
        fetched = self._fetched
        if fetched is not None and not fetched.refused:
            self._fetched = replace(fetched, refused=True, taken_for={}, denied=set())

    def has_replaced(self, svid: Svid, deadline: float) -> bool:
        """Reads the certificate files again, directly or through `hexrd run`, and reports whether that SVID has a successor."""
        if self._issuer not in (Issuer.FILES, Issuer.RUN):
            return False
        try:
            current = self._fetch_now(self._fetched, deadline).svids.get(svid.spiffe_id)
        except HexrError:
            return False
        return current is not None and current.chain != svid.chain

    def forked(self) -> None:
        self._fetched = None
        self._fetching = _threads.Lock()

    def _current(self, deadline: float) -> Fetched:
        fetched = self._fetched
        if fetched is None or not fetched.is_current():
            return self._fetch_now(fetched, deadline)
        if time.monotonic() >= fetched.due and self._fetching.acquire(blocking=False):
            self._fetch_in_background(fetched)
        return fetched

    def _awaits(self, fetched: Fetched, declared: Declared) -> bool:
        """A role has arrived when it has its SVID and, under `hexrd run`, its placeholders."""
        if not self.expects(declared):
            return False
        late_placeholders = bool(_rolesfile.roles) and _rolesfile.lacks(declared)  # a lost file does not come back
        return fetched.lacks(declared) or late_placeholders

    def _await_role(self, fetched: Fetched, declared: Declared, ask: Ask, deadline: float) -> Fetched:
        """It sleeps without the lock, so the other roles keep working."""
        self._arrivals.begin_wait(declared.process)
        named: dict[str, Svid] = {}
        while True:
            if fetched.svids is not named:
                named = fetched.svids
                with contextlib.suppress(IdentityError):  # the cluster may know none of the SVIDs that came so far
                    fetched.names(declared, ask, deadline)
            if not self._awaits(fetched, declared):
                return fetched
            if time.monotonic() >= deadline:
                raise _late("the declared role has not arrived from the SPIFFE Workload API")
            time.sleep(_RETRY)
            self.look_again(declared, deadline)
            fetched = self._current(deadline)

    def _choose(self, fetched: Fetched, declared: Declared, names: Mapping[str, str]) -> Svid:
        expired = [it for it in fetched.expired if declared.or_main().matches(it)]
        if expired and fetched.lacks(declared):  # the code of an expired main must not run as the remaining role
            raise _issuer.expired(self._issuer, expired)
        if not any(map(declared.matches, list(names.values()))):
            raise _issuer.mismatch(self._issuer, declared, sorted(names.values()))
        return fetched.svids[declared.choose(names)]

    def _fetch(self, timeout: float) -> Fetched | HexrError:
        svids = _fetch(self._origin, timeout, self._cluster_domain, self._fetched.svids if self._fetched else {})
        if isinstance(svids, HexrError):
            return svids
        return _usable(svids) or _issuer.expired(self._issuer, {svid.spiffe_id for svid in svids})

    def _keep(self, fetched: Fetched) -> None:
        old, self._fetched = self._fetched, fetched
        if old is not None and old.svids.keys() != fetched.svids.keys():
            self.changes += 1
            _context.identities_changed()
        self._arrivals.looked()

    def _fetch_now(self, old: Fetched | None, deadline: float) -> Fetched:
        began, fetching = time.monotonic(), self._fetching
        valid = old if old is not None and time.time() < old.expires else None
        end = min(deadline, began + (_RETRY_RENEWAL if valid else TIMEOUT))
        if not fetching.acquire(timeout=min(max(deadline - began, 0.0), threading.TIMEOUT_MAX)):
            raise _late("another call is still waiting for the SPIFFE Workload API")
        try:
            if (newer := self._fetched) is not None and newer is not old and newer.is_current():
                return newer  # another thread was first
            while True:
                result = self._fetch(max(end - time.monotonic(), _RETRY))
                if valid and not isinstance(result, Fetched):
                    result = replace(valid, refused=False)
                if isinstance(result, Fetched):
                    if valid and not valid.refused and result.svids == valid.svids:
                        result = replace(valid)  # a look that finds nothing new keeps the names
                    self._keep(result)
                    return result
                if old is None and str(result) in _NOT_YET:
                    end = min(deadline, began + FIRST_TIMEOUT)
                now = time.monotonic()
                if now + _RETRY >= end:
                    raise _late(str(result)) if deadline <= min(now, began + TIMEOUT) else result
                time.sleep(_RETRY if now < began + TIMEOUT else min(_RETRY_RENEWAL, end - now - _RETRY))
        finally:
            fetching.release()

    def _fetch_in_background(self, old: Fetched) -> None:
        fetching = self._fetching  # a greenlet survives a fork, and must not release the child's lock

        def run() -> None:
            try:
                result = self._fetch(TIMEOUT)
                if isinstance(result, Fetched):
                    self._keep(result)
                elif self._fetched is old:  # a later call tries again
                    self._fetched = replace(old, due=time.monotonic() + _RETRY_RENEWAL)
            finally:
                fetching.release()

        try:
            _threads.Thread(target=run, name="hexr-svid", daemon=True).start()
        except RuntimeError:  # the interpreter shuts down
            fetching.release()


_sources: dict[tuple[_Origin, str], Source] = {}


def source() -> Source:
    """The process's Source for SPIFFE_ENDPOINT_SOCKET or else HEXR_CERT_FILE, and for nodes of HEXR_TRUST_DOMAIN."""
    _fork.notice()
    key = _key()
    if not key[0]:
        in_production = (
            "start the program with `hexrd run --identity PATH`, which takes a certificate directory or an OIDC "
            "token file. Or set HEXR_CERT_FILE, HEXR_KEY_FILE and HEXR_CA_FILE, or SPIFFE_ENDPOINT_SOCKET for a Workload API"
        )
        if os.environ.get("HEXR_ADDR"):
            raise IdentityError(f"no identity: {in_production}. On a developer's machine unset HEXR_ADDR, and {HOW_TO_RUN}")
        raise IdentityError(f"{HOW_TO_RUN}. It has no identity: in production, {in_production}")
    if isinstance(key[0], str) and key[0].startswith("tcp:"):
        raise IdentityError(
            "the SDK supports the Workload API only over a Unix socket: set SPIFFE_ENDPOINT_SOCKET to unix:///PATH"
        )
    return _sources.get(key) or _sources.setdefault(key, Source(*key))


def used_source() -> Source | None:
    """The process's Source, if a call has needed it."""
    _fork.notice()
    return _sources.get(_key())


def known(declared: Declared) -> Identity | None:
    """Who this process is, where a call asked for that before."""
    known_source = used_source()
    return known_source.known(declared) if known_source else None


def has_one() -> bool:
    """Whether this process is known to have exactly one SVID."""
    known_source = used_source()
    return known_source is not None and len(known_source.identities()) == 1


def _key() -> tuple[_Origin, str]:
    origin: _Origin = os.environ.get("SPIFFE_ENDPOINT_SOCKET", "")
    if not origin and (cert := os.environ.get("HEXR_CERT_FILE")):
        origin = _Files(cert, os.environ.get("HEXR_KEY_FILE", ""), os.environ.get("HEXR_CA_FILE", ""))
    return origin, trust_domain(os.environ.get("HEXR_TRUST_DOMAIN", ""))


def _late(why: str) -> HexrError:
    """The error of a call whose time ended before it had an SVID. It has sent nothing."""
    return UnavailableError(f"no SVID within the call's timeout: {why}", code="UNAVAILABLE", reason=NOT_REACHED)


def _fetch(origin: _Origin, timeout: float, cluster_domain: str, known: Mapping[str, Svid]) -> list[Svid] | HexrError:
    """What did not change keeps its Svid, and with it its connections. The error is
    returned, not raised: what was raised below has keys in its frames."""
    from ._certfiles import load
    from ._workload import Failure, fetch

    raws = fetch(origin, timeout, cluster_domain) if isinstance(origin, str) else load(*origin, cluster_domain)
    if isinstance(raws, Failure):
        return IdentityError(_SAID[raws.name])
    if isinstance(raws, IdentityError):
        return raws
    try:
        return [_svid(raw, known) for raw in raws]
    except (OSError, ValueError) as err:  # ssl.SSLError is an OSError
        if _descriptors.exhausted(err):
            return IdentityError(_descriptors.EXHAUSTED)
        return IdentityError(_SAID["UNUSABLE"] if isinstance(origin, str) else _UNUSABLE_FILES)


def _usable(svids: list[Svid]) -> Fetched | None:
    now = time.time()
    usable: dict[str, Svid] = {}
    for svid in sorted(svids, key=lambda svid: svid.expires):  # of the same ID the one that lives longest
        if svid.expires > now:
            usable[svid.spiffe_id] = svid
    if not usable:
        return None
    expires = min(svid.expires for svid in usable.values())
    expired = frozenset(svid.spiffe_id for svid in svids).difference(usable)
    return Fetched(usable, expires, time.monotonic() + min(_MAX_AGE, (expires - now) / 2), expired)


def _svid(raw: Raw, known: Mapping[str, Svid]) -> Svid:
    from ._tls import client_context

    same = known.get(raw.spiffe_id)
    if same is not None and (same.chain, same.authorities) == (raw.chain, raw.authorities):
        return same
    tls = client_context(raw.chain, raw.key, raw.authorities)
    return Svid(raw.spiffe_id, raw.cluster_domain, tls, raw.expires, raw.chain, raw.authorities)
