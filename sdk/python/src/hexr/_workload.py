"""One question to the SPIFFE Workload API: which X.509-SVIDs does this process have?

It is gRPC, spoken here over h2's HTTP/2. The spiffe package is not used: it stands on
grpcio, which hangs in one of some hundred forked children, and on a protobuf that AutoGen
can't be installed beside (docs/decisions/0004-python-workload-api.md).
"""

from __future__ import annotations

import base64
import contextlib
import enum
import socket
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime

from . import _descriptors, _fork
from ._spiffe import trust_domain

_HEADERS = [
    (":method", "POST"),
    (":scheme", "http"),
    (":authority", "workload"),
    (":path", "/SpiffeWorkloadAPI/FetchX509SVID"),
    ("content-type", "application/grpc"),
    ("te", "trailers"),
    ("workload.spiffe.io", "true"),
]
_EMPTY = b"\0\0\0\0\0"  # a message without fields: not compressed, of no bytes
_PERMISSION_DENIED = (b"grpc-status", b"7")
_MAX = 4 << 20
_SEQUENCE, _UTC_TIME, _URI = 0x30, 0x17, 0x86  # tags of DER
_SUBJECT_ALT_NAME = b"\x55\x1d\x11"  # OID 2.5.29.17
_EXTENDED_KEY_USAGE = b"\x55\x1d\x25"  # OID 2.5.29.37
_CLIENT_USAGES = {b"\x2b\x06\x01\x05\x05\x07\x03\x02", _EXTENDED_KEY_USAGE + b"\0"}  # clientAuth, and any
_VALIDITY = 4  # its place among the signed fields of a certificate
_SVID, _FEDERATED = 1, 3  # fields of an X509SVIDResponse; of its SVIDs the fourth is the bundle


class Failure(enum.Enum):
    """Why there is no answer."""

    MISSING = enum.auto()  # nobody listens there
    DENIED = enum.auto()  # it knows no SVID for this process
    NO_DESCRIPTORS = enum.auto()
    SILENT = enum.auto()
    UNUSABLE = enum.auto()
    NOT_FEDERATED = enum.auto()  # it has no authorities for the nodes' trust domain


@dataclass(frozen=True)
class Raw:
    """An SVID with the authorities of the nodes' trust domain."""

    spiffe_id: str
    cluster_domain: str  # that trust domain
    expires: float  # Unix time
    chain: bytes = field(repr=False)  # PEM
    key: bytes = field(repr=False)  # PEM
    authorities: bytes = field(repr=False)  # DER, one behind the other, sorted


def fetch(address: str, timeout: float, cluster_domain: str = "") -> list[Raw] | Failure:
    """The SVIDs, for nodes of a trust domain; empty: of each SVID's own. Failures are returned: the
    frames of what is raised hold keys."""
    path = "/" + address.removeprefix("unix:").lstrip("/")
    try:
        with socket.socket(socket.AF_UNIX) as sock:
            sock.settimeout(timeout)
            sock.connect(path)
            message = _ask(sock, timeout)
    except OSError as err:
        return Failure.NO_DESCRIPTORS if _descriptors.exhausted(err) else Failure.MISSING
    return _parse(message, cluster_domain) if isinstance(message, bytes) else message


def _ask(sock: socket.socket, timeout: float) -> bytes | Failure:
    """Returns the first message of the response."""
    with _fork.no_fork():  # certificate files need no h2, and a child could not finish a half-done import
        from h2 import connection, events, exceptions

    end, answer = time.monotonic() + timeout, bytearray()
    http = connection.H2Connection()
    http.initiate_connection()
    stream = http.get_next_available_stream_id()
    http.send_headers(stream, _HEADERS)
    http.send_data(stream, _EMPTY, end_stream=True)
    with contextlib.suppress(OSError, exceptions.H2Error):
        while http.open_outbound_streams and time.monotonic() < end:
            sock.sendall(http.data_to_send())
            if not (data := sock.recv(1 << 16)):
                break
            for event in http.receive_data(data):
                if isinstance(event, events.ResponseReceived) and _PERMISSION_DENIED in event.headers:
                    return Failure.DENIED
                if isinstance(event, events.DataReceived):
                    answer += event.data
                    http.acknowledge_received_data(event.flow_controlled_length, stream)
            size = int.from_bytes(answer[1:5], "big")
            if len(answer) >= 5 and (answer[0] or size > _MAX):
                return Failure.UNUSABLE
            if len(answer) >= 5 + size >= 6:
                return bytes(answer[5 : 5 + size])
    return Failure.SILENT


def _parse(message: bytes, cluster_domain: str = "") -> list[Raw] | Failure:
    raws: list[Raw] = []
    try:
        fields = list(_fields(message))
        for svid in (dict(_fields(entry)) for number, entry in fields if number == _SVID):
            own = trust_domain(svid[1].decode())
            if cluster_domain not in ("", own):  # then no other authorities are trusted, also not our own
                bundles = [dict(_fields(entry)) for number, entry in fields if number == _FEDERATED]
                found = [bundle[2] for bundle in bundles if trust_domain(bundle[1].decode()) == cluster_domain]
                if not found:
                    return Failure.NOT_FEDERATED
                svid[4] = found[0]
            raws.append(raw_svid(svid[1].decode(), svid[2], svid[3], svid[4], cluster_domain or own))
    except (LookupError, ValueError):
        return Failure.UNUSABLE
    return raws or Failure.DENIED


def raw_svid(
    own_id: str, certificates: bytes, key: bytes, authorities: bytes, cluster_domain: str, key_kind: str = "PRIVATE KEY"
) -> Raw:
    """Takes DER. Raises ValueError or LookupError for malformed certificates; the nodes verify their content."""
    chain = _certificates(certificates)
    return Raw(
        own_id,
        cluster_domain,
        _expires(chain[0]),
        b"".join(_pem("CERTIFICATE", der) for der in chain),
        _pem(key_kind, key),
        b"".join(sorted(_certificates(authorities))),
    )


def spiffe_id(chain: bytes) -> str:
    """The SPIFFE ID of the first certificate. Raises ValueError or LookupError unless that names one workload."""
    (names,) = _extensions(chain, _SUBJECT_ALT_NAME)
    (uri,) = (name.decode() for tag, name, _ in _elements(_contents(names)[0]) if tag == _URI)
    if not uri.startswith(f"spiffe://{trust_domain(uri)}/"):
        raise ValueError
    return uri


def allows_client_auth(chain: bytes) -> bool:
    """Whether the first certificate may be a TLS client's. One that lists no extended key usage may."""
    return all(
        _CLIENT_USAGES.intersection(_contents(_contents(usages)[0])) for usages in _extensions(chain, _EXTENDED_KEY_USAGE)
    )


def _extensions(chain: bytes, oid: bytes) -> list[bytes]:
    extensions = map(_contents, _contents(_contents(_signed_fields(chain)[-1])[0]))
    return [extension[-1] for extension in extensions if extension[0] == oid]


def _certificates(joined: bytes) -> list[bytes]:
    """DER certificates that stand one behind the other."""
    found = [whole for tag, _, whole in _elements(joined) if tag == _SEQUENCE]
    if not found or b"".join(found) != joined:
        raise ValueError
    return found


def _expires(certificate: bytes) -> float:
    """The Unix time of its notAfter. Libraries for certificates take longer to load than a first get does."""
    _, (tag, text, _) = _elements(_signed_fields(certificate)[_VALIDITY])
    moment = ("20" if tag == _UTC_TIME else "") + text.decode()
    return datetime.fromisoformat(f"{moment[:8]}T{moment[8:]}").timestamp()


def _signed_fields(certificate: bytes) -> list[bytes]:
    return _contents(_contents(_contents(certificate)[0])[0])


def _contents(der: bytes) -> list[bytes]:
    return [content for _, content, _ in _elements(der)]


def _elements(der: bytes) -> Iterator[tuple[int, bytes, bytes]]:
    """The tag of each element, its content, and all of it."""
    while der:
        count = der[1] & 0x7F if der[1] & 0x80 else 0  # bytes of a long length
        size = int.from_bytes(der[2 : 2 + count], "big") if count else der[1]
        end = 2 + count + size
        if end > len(der):
            raise ValueError
        yield der[0], der[2 + count : end], der[:end]
        der = der[end:]


def _pem(kind: str, der: bytes) -> bytes:
    return b"-----BEGIN %b-----\n%b-----END %b-----\n" % (kind.encode(), base64.encodebytes(der), kind.encode())


def _fields(message: bytes) -> Iterator[tuple[int, bytes]]:
    """The fields of a protobuf message that has none but strings, bytes and messages."""
    at = 0
    while at < len(message):
        key, at = _varint(message, at)
        size, at = _varint(message, at)
        if key & 7 != 2 or at + size > len(message):
            raise ValueError
        yield key >> 3, message[at : at + size]
        at += size


def _varint(message: bytes, at: int) -> tuple[int, int]:
    value = shift = 0
    while True:
        byte = message[at]
        value |= (byte & 0x7F) << shift
        at, shift = at + 1, shift + 7
        if byte < 0x80:
            return value, at
        if shift > 63:
            raise ValueError
