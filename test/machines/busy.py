"""Makes requests until its standard input has a line. An answer of ten seconds runs meanwhile."""

import os
import select
import sys
from http.client import HTTPConnection, HTTPResponse
from urllib.parse import urlsplit


def post(path: str) -> HTTPResponse:
    base = urlsplit(os.environ["OPENAI_BASE_URL"])
    connection = HTTPConnection(base.netloc)
    connection.request("POST", base.path + path, "{}", {"Authorization": "Bearer " + os.environ["OPENAI_API_KEY"]})
    return connection.getresponse()


slow = post("/slow")
print("busy", flush=True)
while not select.select([sys.stdin], [], [], 0.05)[0]:
    assert b"brokered" in post("/chat").read()
assert b"brokered" in post("/chat").read()
assert b"brokered" in slow.read()
print("no errors")
