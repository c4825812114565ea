"""A WebSocket service that wants the real key, or with `client` a program that keeps a connection to it open."""

import json
import os
import ssl
import sys
from pathlib import Path

from websockets.exceptions import ConnectionClosed
from websockets.sync.client import connect
from websockets.sync.server import ServerConnection, serve


def greet(socket: ServerConnection) -> None:
    key = json.loads(Path("keys.json").read_text())["OPENAI_API_KEY"]
    if socket.request and socket.request.headers["Authorization"] == f"Bearer {key}":
        socket.send("welcome")
        try:
            socket.recv()
        except ConnectionClosed:
            print("the client has left", flush=True)


def client() -> None:
    headers = {"Authorization": f"Bearer {os.environ['LIVE_KEY']}"}
    with connect("wss://live.acme.test/", additional_headers=headers) as socket:
        print(socket.recv(), flush=True)
        try:
            socket.recv()
        except ConnectionClosed:
            print("the connection was closed")


if sys.argv[1] == "client":
    client()
else:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain("tls.pem", "tls.key")
    with serve(greet, "127.0.0.1", int(sys.argv[1]), ssl=tls) as server:
        print("listening", flush=True)
        server.serve_forever()
