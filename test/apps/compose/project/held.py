"""Holds a database session and a tunnel, and uses them for each line of input."""

import asyncio
import base64
import contextlib
import os
import socket
import sys
from http.client import HTTPSConnection
from urllib.parse import urlsplit

import asyncpg

run = asyncio.new_event_loop().run_until_complete
database = run(asyncpg.connect(os.environ["DATABASE_URL"]))
proxy = urlsplit(os.environ["HTTPS_PROXY"])
password = base64.b64encode(f"hexrd:{proxy.password}".encode()).decode()
tunnel = HTTPSConnection(str(proxy.hostname), proxy.port)
tunnel.set_tunnel("google.serper.dev", headers={"Proxy-Authorization": f"Basic {password}"})
tunnel.connect()


def search() -> bytes:
    tunnel.request("POST", "/search", headers={"X-API-KEY": os.environ["SERPER_API_KEY"]})
    return tunnel.getresponse().read()


def is_served(connection: socket.socket) -> bool:
    with contextlib.suppress(ConnectionError):
        connection.sendall(b"CONNECT front:443 HTTP/1.1\r\nHost: front\r\n\r\n")  # stays open after the 407
        return connection.recv(1) != b""
    return False


search()
print("connected")
idle = []
for line in sys.stdin:
    if line == "flood\n":
        for _ in range(1025):
            idle.append(socket.create_connection((proxy.hostname, proxy.port)))
            served = is_served(idle[-1])
        assert not served
        print("the last was refused")
        continue
    with contextlib.suppress(TimeoutError):
        run(database.execute("select pg_sleep(3600)", timeout=0.5))  # the cancel request needs a new connection
    assert run(database.fetchval("select 1")) == 1 and b"fact-serper" in search()
    print("both work")
