"""Tells the front when a request carries a placeholder to a host that no key is bound to, such as a gateway.

The hook reads the request's head before TLS encrypts it. The front gets only the host and the placeholders, and prints the advice.
stray.cjs does the same for Node.
"""

from __future__ import annotations

import binascii
import contextlib
import re

from . import tunnel

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any

_METHODS = (b"GET ", b"POST", b"PUT ", b"PATC", b"DELE", b"HEAD")
_MAX_HEAD = 16 << 10
_MAX_REPORTS = 64

_reported: set[tuple[str, str]] = set()


def write(real: Callable[..., int]) -> Callable[..., int]:
    def patched(self: object, data: Any, *args: Any, **kwargs: Any) -> int:
        try:
            if bytes(data[:4]) in _METHODS:
                _inspect(bytes(data[:_MAX_HEAD]).partition(b"\r\n\r\n")[0].decode("latin-1"))
        except Exception:  # noqa: S110  # the real call reports wrong arguments, and a report is only advice
            pass
        return real(self, data, *args, **kwargs)

    return patched


def _inspect(head: str) -> None:
    host = re.search(r"(?im)^host: *([\w.-]+)(:\d+)?\r?$", head)
    if not host:
        return
    service = host[1].lower() + (host[2] or ":443")
    if tunnel.reaches_front(service):
        return
    for encoded in re.findall(r"(?im)^authorization: *basic +(\S+)", head):
        with contextlib.suppress(binascii.Error):
            head += " " + binascii.a2b_base64(encoded).decode("latin-1")
    for placeholder in re.findall(r"hexr~[\w.~-]+", head.replace("%7E", "~").replace("%7e", "~"), re.ASCII):
        if (service, placeholder) not in _reported and len(_reported) < _MAX_REPORTS:
            _reported.add((service, placeholder))
            tunnel.report_stray(service, placeholder)
