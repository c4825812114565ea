"""Stands in for S3 on the given address and port. It checks no signatures, and has no multipart uploads.

An access key has only the actions that the file rights/BUCKET/ACCESS-KEY lists. Objects are the files in buckets/BUCKET.
"""

import re
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, unquote, urlsplit

ACTIONS = {"GET": "s3:GetObject", "HEAD": "s3:GetObject", "PUT": "s3:PutObject", "DELETE": "s3:DeleteObject"}
LIST = "s3:ListBucket"
DENIED = 403, b"<Error><Code>AccessDenied</Code></Error>"
MISSING = 404, b"<Error><Code>NoSuchKey</Code></Error>"


def listing(bucket: Path, prefix: str) -> bytes:
    """Leaves out subfolders, as the delimiter / does."""
    entries = (
        f"<Contents><Key>{file.relative_to(bucket)}</Key><Size>{file.stat().st_size}</Size>"
        "<LastModified>2027-01-01T00:00:00Z</LastModified></Contents>"
        for file in sorted(bucket.glob(prefix + "*"))
        if file.is_file()
    )
    return f"<ListBucketResult>{''.join(entries)}</ListBucketResult>".encode()


class S3(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def serve(self) -> None:
        status, body = self.decide(self.rfile.read(int(self.headers.get("Content-Length", 0))))
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    do_GET = do_HEAD = do_PUT = do_DELETE = serve

    def decide(self, body: bytes) -> tuple[int, bytes]:
        url = urlsplit(self.path)
        bucket, _, key = unquote(url.path[1:]).partition("/")
        file, rights = Path("buckets", bucket, key), self.rights(bucket)
        action = ACTIONS[self.command] if key else LIST
        if action not in rights:
            return DENIED
        if action == LIST:
            return 200, listing(file, dict(parse_qsl(url.query)).get("prefix", ""))
        if self.command == "PUT":
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(body)
            return 200, b""
        if self.command == "DELETE":
            file.unlink(missing_ok=True)
            return 204, b""
        if file.is_file():
            return 200, file.read_bytes()
        return MISSING if LIST in rights else DENIED

    def rights(self, bucket: str) -> list[str]:
        (caller,) = re.findall(r"Credential=(\w+)/", self.headers["Authorization"])
        granted = Path("rights", bucket, caller)
        return granted.read_text().split() if granted.exists() else []


server = ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), S3)
print("listening", flush=True)
server.serve_forever()
