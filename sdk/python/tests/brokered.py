"""Three nodes and a broker, with a stand-in for OpenAI that speaks TLS and keeps its connections."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from unittest.mock import patch

from hexr.testing import DevCluster

from .fakes import Provider, certified, provider


@dataclass
class Brokered:
    cluster: DevCluster
    openai: Provider
    authority: Path  # of the stand-in's certificate

    def put(self, agent: str, path: str, value: str, flags: str = "") -> None:
        """Stores a secret for an agent of the tenant acme."""
        put = f'echo {value} | "$0" put {path} --agent {agent} {flags}'
        done = self.cluster.run("/hexr/provisioner/acme/ann", "sh", "-c", put, self.cluster.program)
        assert done.returncode == 0, done.stderr

    def command(self, identity: str, *command: str) -> list[str]:
        """The command line that starts a program under `hexrd run`."""
        where = f"HEXR_DEV_DIR={self.cluster.issuer.parent}"
        return ["env", where, self.cluster.program, "run", "--as", identity, "--", *command]


@contextmanager
def brokered(directory: Path) -> Iterator[Brokered]:
    tls, authority = certified(directory / "tls", ["api.openai.com", "localhost"])
    with provider(tls, direct=True) as openai:
        settings = {
            "HOME": str(directory),
            "HEXRD_CONNECT_TO": f"api.openai.com:443=127.0.0.1:{openai.url.rpartition(':')[2]}",
            "HEXRD_UPSTREAM_CA": str(authority),
            "HEXRD_PRIVATE": "127.0.0.0/8",
        }
        with patch.dict(os.environ, settings), DevCluster(nodes=3) as cluster:
            yield Brokered(cluster, openai, authority)
