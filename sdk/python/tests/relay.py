"""A TCP relay in front of a node, which can hang as a paused node does."""

import socket
import socketserver
import threading
from contextlib import contextmanager, suppress


class Relay(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, node):
        super().__init__(("127.0.0.1", 0), None)
        self.node = node
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.accepted = []
        self.running = threading.Event()  # while it is clear, connections are accepted and no byte passes

    def finish_request(self, client, _):
        self.accepted.append(client)
        self.running.wait()
        with suppress(OSError), socket.create_connection(self.node.split(":")) as node:
            answers = threading.Thread(target=self.pump, args=(node, client), daemon=True)
            answers.start()
            self.pump(client, node)
            answers.join()

    def pump(self, source, sink):
        with suppress(OSError):
            while (data := source.recv(65536)) and self.running.wait():
                sink.sendall(data)
        hang_up(sink)


def hang_up(connection):
    with suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)


@contextmanager
def relay(node):
    """It hangs at first."""
    with Relay(node) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
            for client in server.accepted:
                hang_up(client)
            server.running.set()
