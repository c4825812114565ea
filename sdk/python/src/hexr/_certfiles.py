"""An SVID from PEM files, for machines without a Workload API."""

from __future__ import annotations

import base64
import os
import re
import stat

from ._spiffe import trust_domain
from ._workload import Raw, allows_client_auth, raw_svid, spiffe_id
from .errors import IdentityError

_MAX = 1 << 20


def load(cert_file: str, key_file: str, ca_file: str, cluster_domain: str) -> list[Raw] | IdentityError:
    """Reads the files. The error is returned, because the frames of a raised one would hold the key."""
    try:
        _, chain = _read("HEXR_CERT_FILE", cert_file, "CERTIFICATE")
        _, authorities = _read("HEXR_CA_FILE", ca_file, "CERTIFICATE")
        kind, key = _read("HEXR_KEY_FILE", key_file, "PRIVATE KEY", "RSA PRIVATE KEY", "EC PRIVATE KEY")
        own = spiffe_id(chain)
        if not allows_client_auth(chain):
            return IdentityError(
                "the extended key usage of HEXR_CERT_FILE lacks clientAuth: have it issued with both clientAuth and serverAuth"
            )
        return [raw_svid(own, chain, key, authorities, cluster_domain or trust_domain(own), kind)]
    except IdentityError as err:
        return IdentityError(str(err))
    except (LookupError, ValueError):
        return IdentityError(
            "HEXR_CERT_FILE is not an X.509-SVID (a certificate with one spiffe:// URI), or HEXR_CA_FILE is damaged"
        )


def _read(variable: str, path: str, *kinds: str) -> tuple[str, bytes]:
    """The first of the kinds of PEM block that the file has, and the concatenated DER of those blocks."""
    if not path:
        raise IdentityError(f"{variable} is not set: certificate files need HEXR_CERT_FILE, HEXR_KEY_FILE and HEXR_CA_FILE")
    try:
        info = os.stat(path)
        if not stat.S_ISREG(info.st_mode) or info.st_size > _MAX:
            raise IdentityError(f"{variable} is not a regular file of at most 1 MiB")
        with open(path, "rb") as file:
            data = file.read(_MAX)
        text = data.replace(b"\0", b"").decode("latin-1")  # PEM is ASCII, to which UTF-16 only adds zero bytes
        for kind in kinds:
            blocks = re.findall(f"-----BEGIN {kind}-----([^-]*)-----END {kind}-----", text)
            if der := b"".join(map(base64.b64decode, blocks)):
                return kind, der
        if "PRIVATE KEY" in kinds and re.search("BEGIN ENCRYPTED|DEK-Info:", text):
            raise IdentityError(f"the key in {variable} is encrypted: decrypt it with `openssl pkey -in KEY -out NEW`")
    except OSError as err:  # without the path, in case the variable holds the key itself
        raise IdentityError(f"cannot read the file in {variable}: {err.strerror}") from None
    except ValueError:
        pass
    raise IdentityError(f"{variable} contains no PEM block {' or '.join(kinds)}")
