"""Connects in the ways that its arguments name, and prints who answered each. runtimes_test.go provides the servers."""

from __future__ import annotations

import asyncio
import base64
import os
import socket
import ssl
import sys

BOUND, OTHER = (("127.0.0.1", int(port)) for port in os.environ["PORTS"].split())
HOST, PEM = "example.com", os.environ["PEM"]
REQUEST = f"GET / HTTP/1.1\r\nHost: {HOST}:{BOUND[1]}\r\nHexr-Challenge: 1\r\n\r\n".encode()


def pinned() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(PEM)
    return context


def plain(
    context: ssl.SSLContext | None = None, address: tuple[str, int] = BOUND, host: str = HOST, request: bytes = REQUEST
) -> bytes:
    with socket.create_connection(address, 60) as tcp, (context or pinned()).wrap_socket(tcp, server_hostname=host) as tls:
        assert tls.gettimeout() == 60
        tls.sendall(request)
        return tls.recv(12)


def wrapped_first() -> bytes:
    with pinned().wrap_socket(socket.socket(), server_hostname=HOST) as tls:
        tls.connect(BOUND)
        assert tls.getpeercert()
        tls.sendall(REQUEST)
        return tls.recv(12)


def asynchronous(address: tuple[str, int] = BOUND, request: bytes = REQUEST) -> bytes:
    async def call() -> bytes:
        reader, writer = await asyncio.open_connection(*address, ssl=pinned(), server_hostname=HOST)
        writer.write(request)
        reply = await reader.readline()
        writer.close()
        return reply

    return asyncio.run(call())


def stray() -> bytes:
    head = b"POST /?k=hexr%7EA HTTP/1.1\r\nHost: gateway.test\r\nX-Key: hexr~A\r\nContent-Length: 9\r\n\r\n"
    return plain(address=OTHER, request=head + b"hexr~BODY")


def stray_asynchronous() -> bytes:
    credentials = base64.b64encode(b"u:hexr~keys~b")
    return asynchronous(OTHER, b"GET / HTTP/1.1\r\nHost: gateway.test:8443\r\nAuthorization: Basic %b\r\n\r\n" % credentials)


def other_port() -> bytes:
    return plain(address=OTHER)


def other_host() -> bytes:
    context = pinned()
    reply = plain(context, host="other." + HOST)
    assert len(context.get_ca_certs()) == 1
    return reply


def certificate() -> bytes:
    context = pinned()
    context.load_cert_chain(PEM)
    return plain(context)


def only_http2() -> bytes:
    context = pinned()
    context.set_alpn_protocols(["h2"])
    with socket.create_connection(BOUND, 60) as tcp, context.wrap_socket(tcp, server_hostname=HOST) as tls:
        is_front = "hexrd run" in str(tls.getpeercert()) and tls.selected_alpn_protocol() == "h2"
        return b"HTTP/2.0 401" if is_front else b"HTTP/1.1 200"


def not_http() -> bytes:
    context = pinned()
    context.set_alpn_protocols(["imap"])
    return plain(context)


def untrusted() -> bytes:
    return plain(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))


for way in sys.argv[1:]:
    try:
        print({b"401": "front", b"200": "service"}[globals()[way]()[9:12]])
    except ssl.SSLCertVerificationError:
        print("unverified")
