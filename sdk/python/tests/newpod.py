"""An outside Workload API whose SVIDs change, as a new pod's do. It relays to those of a dev cluster."""

from __future__ import annotations

import contextlib
import select
import socket
import socketserver
import tempfile
import threading
from collections.abc import Iterator
from dataclasses import dataclass


@dataclass
class Relay:
    address: str
    target: str = ""  # a Workload API's address; a change closes the open streams, whose clients then connect again
    connections: int = 0

    def carry(self, client: socket.socket) -> None:
        target = self.target
        self.connections += 1
        with socket.socket(socket.AF_UNIX) as server, contextlib.suppress(OSError):
            server.connect(target.removeprefix("unix://"))
            while self.target == target:
                for sender in select.select([client, server], [], [], 0.05)[0]:
                    if not (data := sender.recv(1 << 16)):
                        return
                    (server if sender is client else client).sendall(data)


@contextlib.contextmanager
def open_relay() -> Iterator[Relay]:
    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            relay.carry(self.request)

    with (
        tempfile.TemporaryDirectory(prefix="hexr-") as directory,
        socketserver.ThreadingUnixStreamServer(f"{directory}/api.sock", Handler) as server,
    ):
        relay = Relay(f"unix://{directory}/api.sock")
        serving = threading.Thread(target=server.serve_forever, args=(0.05,))
        serving.start()
        try:
            yield relay
        finally:
            relay.target = ""
            server.shutdown()
            serving.join()
