"""A local server that speaks the wire formats of OpenAI and Anthropic."""

from __future__ import annotations

import datetime
import itertools
import json
import ssl
import threading
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec


@dataclass
class Received:
    path: str
    headers: dict[str, str]
    body: dict[str, Any]
    connection: int  # its number, from 0


@dataclass
class Provider:
    """status other than 200 answers with an error that quotes the key, as some do. tunnels are the
    hosts that it was asked for as a proxy."""

    url: str = ""
    status: int = 200
    location: str = ""
    broken: bool = False  # it answers 200 with an error, or with the beginning of a stream
    echoes: bool = False  # its chat completions repeat the prompt
    error: dict[str, Any] = field(default_factory=dict)  # more fields of its errors
    events: list[dict[str, Any]] = field(default_factory=list)  # it streams these instead of its usual answer
    fields: dict[str, Any] = field(default_factory=dict)  # these replace fields of its usual answer
    max_tokens: int = 128_000  # it refuses a request for more
    requests: list[Received] = field(default_factory=list)
    tunnels: list[str] = field(default_factory=list)
    closed: list[int] = field(default_factory=list)  # connections


@contextmanager
def provider(tls: ssl.SSLContext | None = None, *, direct: bool = False) -> Iterator[Provider]:
    """With tls it is a proxy too, which answers in place of the host that it should connect to.
    With direct, it is instead an HTTPS server at localhost."""
    state, numbers = Provider(), itertools.count()

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def handle(self) -> None:
            self.number = next(numbers)
            with suppress(ConnectionError):
                super().handle()
            state.closed.append(self.number)

        def do_POST(self) -> None:
            body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            headers = {k.lower(): v for k, v in self.headers.items()}
            state.requests.append(Received(self.path, headers, body, self.number))
            if state.location:
                self.answer(307, {}, {"Location": state.location})
            elif (body.get("max_tokens") or 0) > state.max_tokens:
                self.answer(400, {"error": {"type": "invalid_request_error", "message": "max_tokens is too high"}})
            elif state.status != 200:
                key = headers.get("x-api-key") or headers.get("authorization", "")
                self.answer(
                    state.status, {"error": {"type": "invalid", "message": f"Incorrect API key: {key}", **state.error}}
                )
            elif state.events and body.get("stream"):
                self.stream(state.events)
            elif body.get("stream"):
                usage = [OPENAI_USAGE] if body.get("stream_options", {}).get("include_usage") else []
                self.stream(ANTHROPIC_EVENTS if "messages" in self.path else [*OPENAI_CHUNKS, *usage])
            elif state.echoes:
                choice = {"index": 0, "finish_reason": "stop", "message": body["messages"][-1] | {"role": "assistant"}}
                self.answer(200, ANSWERS["/chat/completions"] | {"choices": [choice]})
            elif state.broken:
                self.answer(200, {"error": {"message": "overloaded"}})
            else:
                self.answer(200, ANSWERS[next(end for end in ANSWERS if self.path.endswith(end))] | state.fields)

        def do_CONNECT(self) -> None:
            state.tunnels.append(self.path)
            self.close_connection = True
            assert tls is not None
            self.send_response(200)
            self.end_headers()
            with suppress(OSError), tls.wrap_socket(self.connection, server_side=True) as conn:
                Handler(conn, self.client_address, self.server)

        def answer(self, status: int, data: dict[str, Any], headers: dict[str, str] | None = None) -> None:
            payload = json.dumps(data).encode()
            self.send_response(status)
            for name, value in {
                "Content-Type": "application/json",
                "Content-Length": str(len(payload)),
                "Set-Cookie": "session=1; Path=/",
                **(headers or {}),
            }.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(payload)

        def stream(self, events: list[dict[str, Any]]) -> None:
            payload = b""
            for event in events[:1] if state.broken else events:
                if "type" in event:
                    payload += f"event: {event['type']}\n".encode()
                payload += f"data: {json.dumps(event)}\n\n".encode()
            if "choices" in events[0]:
                payload += b"data: [DONE]\n\n"
            self.send_response(200)
            self.send_header("Content-Type", "text/event-stream")
            self.send_header("Content-Length", str(len(payload)))
            self.end_headers()
            self.wfile.write(payload)

        def log_message(self, *args: Any) -> None:
            pass

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    server.daemon_threads = True
    state.url = f"http://127.0.0.1:{server.server_port}"
    if tls and direct:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        state.url = f"https://localhost:{server.server_port}"
    thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.05})
    thread.start()
    try:
        yield state
    finally:
        server.shutdown()
        server.server_close()
        thread.join()


def certified(directory: Path, hosts: Iterable[str], subject: str = "test") -> tuple[ssl.SSLContext, Path]:
    """A server's certificate for some names, and the file with the authority that signed it: itself."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, subject)])
    now = datetime.datetime.now(datetime.UTC)
    cert = (
        x509.CertificateBuilder(name, name, key.public_key(), x509.random_serial_number())
        .not_valid_before(now - datetime.timedelta(days=1))
        .not_valid_after(now + datetime.timedelta(days=1))
        .add_extension(x509.SubjectAlternativeName([x509.DNSName(n) for n in hosts]), critical=False)
        .sign(key, hashes.SHA256())
    )
    directory.mkdir()
    (directory / "cert.pem").write_bytes(cert.public_bytes(serialization.Encoding.PEM))
    (directory / "key.pem").write_bytes(
        key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    )
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(directory / "cert.pem", directory / "key.pem")
    return context, directory / "cert.pem"


ANSWERS: dict[str, dict[str, Any]] = {
    "/chat/completions": {
        "id": "chatcmpl-1",
        "object": "chat.completion",
        "created": 1,
        "model": "gpt-4o-2024-08-06",
        "choices": [{"index": 0, "finish_reason": "stop", "message": {"role": "assistant", "content": "All is well."}}],
        "usage": {"prompt_tokens": 11, "completion_tokens": 4, "total_tokens": 15},
    },
    "/responses": {
        "id": "resp_1",
        "object": "response",
        "created_at": 1,
        "model": "gpt-4o-2024-08-06",
        "status": "completed",
        "output": [
            {
                "id": "msg_1",
                "type": "message",
                "role": "assistant",
                "status": "completed",
                "content": [{"type": "output_text", "text": "All is well.", "annotations": []}],
            }
        ],
        "usage": {
            "input_tokens": 11,
            "output_tokens": 4,
            "total_tokens": 15,
            "input_tokens_details": {"cached_tokens": 0},
            "output_tokens_details": {"reasoning_tokens": 0},
        },
    },
    "/embeddings": {
        "object": "list",
        "model": "text-embedding-3-small",
        "data": [{"object": "embedding", "index": 0, "embedding": [0.5]}],
        "usage": {"prompt_tokens": 3, "total_tokens": 3},
    },
    "/messages": {
        "id": "msg_1",
        "type": "message",
        "role": "assistant",
        "model": "claude-sonnet-4-5",
        "content": [{"type": "text", "text": "All is well."}],
        "stop_reason": "end_turn",
        "stop_sequence": None,
        "usage": {"input_tokens": 11, "output_tokens": 4},
    },
}

OPENAI_CHUNKS: list[dict[str, Any]] = [
    {
        "id": "chatcmpl-1",
        "object": "chat.completion.chunk",
        "created": 1,
        "model": "gpt-4o-2024-08-06",
        "choices": [{"index": 0, "delta": {"role": "assistant", "content": part}, "finish_reason": reason}],
    }
    for part, reason in (("All is", None), (" well.", "stop"))
]
OPENAI_USAGE = {**OPENAI_CHUNKS[0], "choices": [], "usage": ANSWERS["/chat/completions"]["usage"]}

ANTHROPIC_EVENTS: list[dict[str, Any]] = [
    {
        "type": "message_start",
        "message": {
            **ANSWERS["/messages"],
            "content": [],
            "stop_reason": None,
            "usage": {"input_tokens": 11, "output_tokens": 1},
        },
    },
    {"type": "content_block_start", "index": 0, "content_block": {"type": "text", "text": ""}},
    {"type": "content_block_delta", "index": 0, "delta": {"type": "text_delta", "text": "All is well."}},
    {"type": "content_block_stop", "index": 0},
    {"type": "message_delta", "delta": {"stop_reason": "end_turn", "stop_sequence": None}, "usage": {"output_tokens": 4}},
    {"type": "message_stop"},
]
