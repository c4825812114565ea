"""Stands in for four services on the given address and port. Each accepts only its own key from .env."""

import ssl
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

VARIABLES = dict(line.split("=") for line in Path(".env").read_text().split())
KEYS = {
    "api.openai.com": VARIABLES["OPENAI_API_KEY"],
    "api.github.com": VARIABLES["GITHUB_TOKEN"],
    "api.stripe.com": VARIABLES["STRIPE_API_KEY"],
    "api.tavily.com": VARIABLES["TAVILY_API_KEY"],
}


class Service(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        key = KEYS[self.headers["Host"]]
        self.send_response(200 if self.headers["Authorization"] == f"Bearer {key}" else 401)
        self.send_header("Content-Length", "0")
        self.end_headers()


tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("services.pem", "services.key")
server = ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Service)
server.socket = tls.wrap_socket(server.socket, server_side=True)
sys.stderr.write("listening\n")
server.serve_forever()
