"""The services beyond the proxy. They answer with the key's verdict and the client's route."""

import base64
import ssl
import threading
from http.server import ThreadingHTTPServer

from services import COMMIT, REAL, Handler


class Verdict(Handler):
    def do_GET(self) -> None:
        scheme, _, key = self.headers.get("Authorization", "").partition(" ")
        if scheme == "Basic":
            key = base64.b64decode(key).decode()
        verdict = "real" if REAL in key + self.headers.get("X-Api-Key", "") else "keyless"
        route = "direct" if self.client_address[0] == "10.0.0.2" else "proxied"
        prefix = f"{COMMIT}\trefs/heads/" if "/info/refs" in self.path else ""
        self.reply(f"{prefix}{verdict}-{route}\n", "text/plain")


tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("tls.pem", "tls.key")
plain, secure = (ThreadingHTTPServer(("", port), Verdict) for port in (80, 443))
secure.socket = tls.wrap_socket(secure.socket, server_side=True, do_handshake_on_connect=False)
threading.Thread(target=plain.serve_forever).start()
print("ready", flush=True)
secure.serve_forever()
