"""Who gives this process its SVIDs, and what to do there about a missing one. Only the errors' notes name identities."""

from __future__ import annotations

import enum
import os
import re
from collections.abc import Iterable

from ._spiffe import MISMATCH, Declared, Identity
from .errors import IdentityError


class Issuer(enum.Enum):
    DEV_CLUSTER = enum.auto()
    TEST_CLUSTER = enum.auto()  # a hexr.testing.DevCluster
    RUN = enum.auto()  # `hexrd run`, from certificate directories or tokens
    FILES = enum.auto()
    OUTSIDE = enum.auto()  # a Workload API that is not hexrd's, such as SPIRE's


_ADD_ROLE = {
    Issuer.DEV_CLUSTER: "record its roles with `hexrd project roles ROLE,...` if the command names no Python file, or use "
    "`hexrd run --as TENANT/AGENT/ROLE,...`",
    Issuer.TEST_CLUSTER: 'name its roles in @pytest.mark.hexr(identity="TENANT/AGENT/ROLE,...") or DevCluster.identity',
    Issuer.RUN: "repeat `hexrd run --identity PATH` for each role, with a directory from "
    "`hexrd cert issue TENANT/AGENT/ROLE` or a token file",
    Issuer.FILES: "HEXR_CERT_FILE holds one role. For others, repeat `hexrd run --identity PATH` with a directory from "
    "`hexrd cert issue TENANT/AGENT/ROLE` for each",
    Issuer.OUTSIDE: "register the role with your Workload API, for example in the value `roles` of hexrd's Helm chart",
}
_CORRECT = "Or correct the declaration (@hexr_agent, VaultClient(tenant=), HEXR_TENANT, HEXR_AGENT_NAME)"
_EXPIRED = {
    Issuer.RUN: "a certificate or login of `hexrd run --identity` has expired: renew the certificate with "
    "`hexrd cert renew`, or replace the token",
    Issuer.FILES: "the certificate in HEXR_CERT_FILE has expired: renew it with `hexrd cert renew`",
}
_EXPIRED_SVID = "the SPIFFE Workload API returned an expired SVID: check its renewal, and the clocks"


def at(socket: str) -> Issuer:
    """Recognizes hexrd's own Workload APIs by the names of their sockets."""
    if os.environ.get("HEXR_SANDBOX"):
        return Issuer.DEV_CLUSTER
    if re.search(r"/(as|id)-[0-9a-f]{12}\.sock$", socket):
        is_for_test = re.search(r"/hexrd-\w+/cluster/", socket) or "HEXR_DEV_DIR" not in os.environ
        return Issuer.TEST_CLUSTER if is_for_test else Issuer.DEV_CLUSTER
    return Issuer.RUN if re.search(r"/hexrd-\d+/api$", socket) else Issuer.OUTSIDE


def expired(issuer: Issuer, spiffe_ids: Iterable[str]) -> IdentityError:
    """The error if the SVID that a call needs has expired."""
    err = IdentityError(_EXPIRED.get(issuer, _EXPIRED_SVID))
    err.add_note(f"expired: {', '.join(sorted(spiffe_ids))}")
    return err


def mismatch(issuer: Issuer, declared: Declared, found: list[str]) -> IdentityError:
    """The error if none of the process's identities is the declared one."""
    err = IdentityError(f"{MISMATCH}: {_ADD_ROLE[issuer]}. {_CORRECT}", declared=str(declared), found=found)
    agents = [it for name in found if (it := Identity(name, name)).agent]
    own = [it for it in agents if Declared(declared.tenant, declared.agent).matches(it.taken_for)]
    safe_in_shell = re.fullmatch(r"\w[\w.-]*", declared.process, re.ASCII)
    if own and safe_in_shell and issuer is Issuer.DEV_CLUSTER:
        roles = sorted({declared.process, *(it.role for it in own)})
        named = ",".join(role for role in roles if role != "main")
        ids = ",".join(f"{own[0].tenant}/{own[0].agent}/{role}" for role in roles)
        err.add_note(f"for a launcher such as pytest or crewai: `hexrd project roles {named}`")
        err.add_note(f"if the command names the program's file or has --as: `hexrd run --as {ids} -- ...`")
    elif agents and declared.agent and not own:
        role = f', role="{declared.process}"' if declared.process else ""
        err.add_note(
            f'to use this process\'s agent: @hexr_agent(name="{agents[0].agent}", tenant="{agents[0].tenant}"{role})'
        )
    return err
