"""The HTTPS server under the stand-ins for outside services."""

import ssl
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path


class TLSServer(ThreadingHTTPServer):
    """Listens on port 443, so it belongs in a network namespace."""

    request_queue_size = 64

    def __init__(self, address: str, handler: type[BaseHTTPRequestHandler], certificate: Path, key: Path) -> None:
        super().__init__((address, 443), handler)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate, key)
        self.socket = tls.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
