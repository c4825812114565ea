"""Stands in for AWS KMS on the given address and port. Only the access key `node` may use it, with any key's ARN.

A ciphertext is a random name for a plaintext that this process keeps. server/keyring tests signatures and aliases.
"""

import base64
import json
import secrets
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

plaintexts: dict[tuple[str, str], str] = {}  # by key and ciphertext


class KMS(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        key = request["KeyId"]
        if "Credential=node/" not in self.headers["Authorization"]:
            self.answer(400, {"__type": "AccessDeniedException"})
        elif self.headers["X-Amz-Target"] == "TrentService.Encrypt":
            ciphertext = base64.b64encode(secrets.token_bytes()).decode()
            plaintexts[key, ciphertext] = request["Plaintext"]
            self.answer(200, {"KeyId": key, "CiphertextBlob": ciphertext})
        elif plaintext := plaintexts.get((key, request["CiphertextBlob"])):
            self.answer(200, {"KeyId": key, "Plaintext": plaintext})
        else:
            self.answer(400, {"__type": "InvalidCiphertextException"})

    def answer(self, status: int, fields: dict[str, str]) -> None:
        body = json.dumps(fields).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


server = ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), KMS)
print("listening", flush=True)
server.serve_forever()
