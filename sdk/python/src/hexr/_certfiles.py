"""An SVID from PEM files, for machines without a Workload API."""

from __future__ import annotations

import base64
import codecs
import os
import re
import stat

from ._spiffe import trust_domain
from ._workload import Raw, raw_svid, spiffe_id
from .errors import IdentityError

_MAX = 1 << 20


def load(cert_file: str, key_file: str, ca_file: str, cluster_domain: str) -> list[Raw] | IdentityError:
    """Reads the files. The error is returned, because the frames of a raised one would hold the key."""
    try:
        chain = _read("HEXR_CERT_FILE", cert_file, "CERTIFICATE")
        authorities = _read("HEXR_CA_FILE", ca_file, "CERTIFICATE")
        key = _read("HEXR_KEY_FILE", key_file, "PRIVATE KEY")
        own = spiffe_id(chain)
        return [raw_svid(own, chain, key, authorities, cluster_domain or trust_domain(own))]
    except IdentityError as err:
        return IdentityError(str(err))
    except (LookupError, ValueError):
        return IdentityError(
            "HEXR_CERT_FILE is not an X.509-SVID (a certificate with one spiffe:// URI), or HEXR_CA_FILE is damaged"
        )


def _read(variable: str, path: str, kind: str) -> bytes:
    """The concatenated DER of the file's PEM blocks of one kind."""
    if not path:
        raise IdentityError(f"{variable} is not set: certificate files need HEXR_CERT_FILE, HEXR_KEY_FILE and HEXR_CA_FILE")
    try:
        info = os.stat(path)
        if not stat.S_ISREG(info.st_mode) or info.st_size > _MAX:
            raise IdentityError(f"{variable} is not a regular file of at most 1 MiB")
        with open(path, "rb") as file:
            data = file.read(_MAX)
        text = data.decode("utf-16" if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else "latin-1")
        der = b"".join(map(base64.b64decode, re.findall(f"-----BEGIN {kind}-----([^-]*)-----END {kind}-----", text)))
    except OSError as err:  # without the path, in case the variable holds the key itself
        raise IdentityError(f"cannot read the file in {variable}: {err.strerror}") from None
    except ValueError:
        der = b""
    if not der:
        advice = ": convert the key with `openssl pkcs8 -topk8 -nocrypt`" if kind == "PRIVATE KEY" else ""
        raise IdentityError(f"{variable} contains no PEM block {kind}{advice}")
    return der
