"""Where the nodes are."""

from __future__ import annotations

import functools
import os
import re
import sys
from urllib.parse import urlsplit

from .errors import InvalidRequestError

Address = tuple[str, int]


def _program() -> str:
    """What followed `python` in this process's command, without the arguments, which may be secret."""
    started = sys.orig_argv[1:]
    program = " ".join(started[: 2 if started[:1] == ["-m"] else 1])
    return program if re.fullmatch(r"-m [\w.]+|[\w./][\w./-]*\.py", program) else "agent.py"


def _how_to_run() -> str:
    run = f"use `hexrd run -- python {_program()}` to start this program"
    if os.environ.get("HEXR_HOOKS_DIR", "").startswith("/.hexrd/"):  # where `hexrd project compose` mounts its files
        return (
            "a container gets only variables from the dev cluster, and can't call the vault: "
            f"read the key from os.environ, or {run} outside the container"
        )
    return f"{run} (in a test, use the hexr_secrets fixture before creating the client)"


# What to do outside of any cluster.
HOW_TO_RUN = _how_to_run()
_USE = "use https://node:7443, or node1:7443,node2:7443"


def addresses(base_url: str | None) -> tuple[Address, ...]:
    """The nodes of base_url, else of HEXR_ADDR, else of HEXR_VAULT_URL: one URL, or
    host:port separated by commas."""
    if not isinstance(base_url, (str, type(None))):  # pyright: ignore[reportUnnecessaryIsInstance]
        raise InvalidRequestError("base_url must be a single str, such as node1:7443,node2:7443")
    given = base_url or os.environ.get("HEXR_ADDR") or os.environ.get("HEXR_VAULT_URL") or ""
    found = tuple(address(part.strip()) for part in given.split(",") if part.strip())
    if not found:
        raise InvalidRequestError(
            f"{HOW_TO_RUN}. It has no cluster: in production, set HEXR_ADDR, as in node1:7443,node2:7443"
        )
    return found


@functools.lru_cache  # parsing would be half of the cost of a new client
def address(text: str) -> Address:
    try:
        url = urlsplit(text if "://" in text else f"hexr://{text}")
        host, port = url.hostname, url.port
        (host or "").encode("idna")  # as the resolver will
    except ValueError:
        url, host, port = urlsplit(""), None, None
    if url.scheme == "https":
        port = port or 443
    if url.scheme not in ("https", "hexr") or not host or not port or url.username or url.path.strip("/") or url.query:
        raise InvalidRequestError(f"invalid node address: {_USE}")
    return host, port
