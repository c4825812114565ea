"""A node and a broker from `hexrd cert`, with no dev cluster and no Workload API. The port needs a network namespace."""

from __future__ import annotations

import json
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import jwt
from cryptography.hazmat.primitives.asymmetric import ec

from .laptop import Laptop

ISSUER = "https://kubernetes.invalid"


@contextmanager
def open_production(laptop: Laptop) -> Iterator[None]:
    """Sets HEXR_ADDR and HEXR_BROKER. $OPERATOR, $PROVISIONER and $AUDITOR are the flags for those callers."""
    laptop.env |= {"HEXR_ADDR": "127.0.0.1:7443", "HEXR_BROKER": "./broker.sock"}
    for name in ("operator", "provisioner", "auditor", "broker"):
        laptop.env[name.upper()] = f"--cert {name}/cert.pem --key {name}/key.pem --bundle ca.pem"
    laptop.sh("""hexrd cert init prod.example --nodes n1=$HEXR_ADDR --operator operator
        for id in provisioner/dev auditor broker/dev; do hexrd cert issue /hexr/$id/x --name ${id%/*}; done""")
    with ExitStack() as running:
        for command, ready in (
            ('env -i PATH="$PATH" hexrd start --config n1/hexrd.yaml', "hexrd init --from ."),
            (
                "hexrd $BROKER broker --listen $HEXR_BROKER",
                "until hexrd broker --check --listen $HEXR_BROKER; do sleep .1; done",
            ),
        ):
            process = running.enter_context(
                subprocess.Popen(["sh", "-c", "exec " + command], cwd=laptop.home, env=laptop.env)
            )
            running.callback(process.terminate)
            laptop.sh(ready)
        yield


def write_tokens(directory: Path, *roles: str) -> None:
    """Writes a token of the service account dev/crew for each role's audience, and the issuer's keys to the file jwks."""
    key, now = ec.generate_private_key(ec.SECP256R1()), int(time.time())
    public = jwt.algorithms.ECAlgorithm.to_jwk(key.public_key(), as_dict=True)
    private = jwt.PyJWK(jwt.algorithms.ECAlgorithm.to_jwk(key, as_dict=True))
    (directory / "jwks").write_text(json.dumps({"keys": [{**public, "kid": "1"}]}))
    account = {
        "sub": "system:serviceaccount:dev:crew",
        "kubernetes.io": {"namespace": "dev", "serviceaccount": {"name": "crew"}},
    }
    for role in roles:
        claims = {**account, "iss": ISSUER, "aud": [f"hexrd://prod.example/{role}"], "iat": now, "exp": now + 3600}
        (directory / role).write_text(jwt.encode(claims, private, "ES256", {"kid": "1"}))
