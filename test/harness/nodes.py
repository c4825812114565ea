"""A shell in a temporary directory, with three nodes that use certificates of `hexrd cert`."""

import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from shell import Shell, free_ports, until


@contextmanager
def temporary_shell(here: Path, *addresses: str) -> Iterator[Shell]:
    """Sets $N1, $N2, $N3 and the given variables to free addresses. At the end it kills what was started."""
    with tempfile.TemporaryDirectory(prefix="hx") as directory:  # short, for the unix sockets
        sh = Shell(Path(directory))
        names = ("N1", "N2", "N3", *addresses)
        sh.env |= {name: f"127.0.0.1:{port}" for name, port in zip(names, free_ports(len(names)), strict=True)}
        sh.env |= {"HERE": str(here), "PYTHON": sys.executable, "TMPDIR": directory}
        try:
            yield sh
        finally:
            for name in list(sh.running):
                sh.kill(name)
                print(f"--- {name}\n{sh.log(name)[-800:]}")


def start_nodes(sh: Shell, **identities: str) -> None:
    """Also issues certificates. $ANN has the flags of an operator, $OPS of a provisioner, and $NAME of each given identity."""
    sh("hexrd cert init test.example --nodes n1=$N1,n2=$N2,n3=$N3 --operator ann")
    for node in ("n1", "n2", "n3"):
        sh.start(node, f"hexrd start --config {node}/hexrd.yaml")
    sh("hexrd init --from .")
    identities["ops"] = "/hexr/provisioner/acme/ops"
    for name, identity in identities.items():
        sh(f"hexrd cert issue {identity} --name {name}")
    sh.env |= {"HEXR_ADDR": sh("echo $N1,$N2,$N3").strip(), "HEXR_CA_FILE": "ca.pem"}
    sh.env |= {name.upper(): f"--cert {name}/cert.pem --key {name}/key.pem" for name in ("ann", *identities)}
    until("three voters", lambda: sh("hexrd $ANN members -o json").count('"voter"') == 3)
