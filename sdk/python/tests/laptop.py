"""A developer's machine for tests of `hexrd run`: a dev cluster whose broker reaches a stand-in for OpenAI and GitHub."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from email.message import Message
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from hexr.testing import find_hexrd

from .conftest import NO_TELEMETRY
from .fakes import ANSWERS, certified

HOSTS = (
    *("api.openai.com", "eu.api.openai.com", "api.github.com", "api.anthropic.com"),
    *("api.groq.com", "api.deepseek.com", "api.acme.test"),
)


@dataclass
class Laptop:
    home: Path
    env: dict[str, str] = field(default_factory=dict)
    received: list[tuple[str, dict[str, Any]]] = field(default_factory=list)  # the key and body of each request
    paths: list[str] = field(default_factory=list)  # of each request
    headers: list[Message] = field(default_factory=list)  # of each POST

    def sh(self, script: str, status: int = 0) -> subprocess.CompletedProcess[str]:
        """Runs a shell script in the home directory, and checks its exit status."""
        done = subprocess.run(
            ["sh", "-ec", script], cwd=self.home, env=self.env, input="", capture_output=True, text=True, timeout=240
        )
        assert done.returncode == status, done.stdout + done.stderr
        return done

    def put(self, scope: str, path: str, value: str, flags: str = "") -> None:
        """Stores a secret for AGENT/ROLE or AGENT/* of the tenant dev."""
        put = f"hexrd put {path} {flags} --scope 'spiffe://hexr.cloud/agent/dev/{scope}'"
        self.sh(f"echo {value} | hexrd dev exec /hexr/provisioner/dev/ann -- {put}")

    def users(self) -> list[str]:
        """The AGENT/ROLE of each brokered request in the audit log."""
        rows = self.sh("hexrd dev exec /hexr/auditor/ben -- hexrd audit query --operation use --output json").stdout
        return [json.loads(row)["caller"].partition("/agent/dev/")[2] for row in rows.splitlines()]


def completion(request: dict[str, Any]) -> dict[str, Any]:
    """A model that calls its first tool, and then answers with the tool's result."""
    results = [message["content"] for message in request.get("messages", []) if message["role"] == "tool"]
    choice: dict[str, Any] = {"finish_reason": "stop", "message": {"role": "assistant", "content": "".join(results)}}
    if request.get("tools") and not results:
        function = {"name": request["tools"][0]["function"]["name"], "arguments": '{"text": "Raft"}'}
        calls = [{"id": "call_1", "type": "function", "function": function}]
        choice = {"finish_reason": "tool_calls", "message": {"role": "assistant", "tool_calls": calls}}
    return {**ANSWERS["/chat/completions"], "model": request.get("model"), "choices": [{"index": 0, **choice}]}


def events(answer: dict[str, Any]) -> str:
    """A completion as a stream of one chunk."""
    (choice,) = answer["choices"]
    calls = [{"index": i, **call} for i, call in enumerate(choice["message"].get("tool_calls", []))]
    part = {"index": 0, "finish_reason": choice["finish_reason"], "delta": {**choice["message"], "tool_calls": calls}}
    chunk = {**answer, "object": "chat.completion.chunk", "choices": [part]}
    return f"data: {json.dumps(chunk)}\n\ndata: [DONE]\n\n"


@contextmanager
def open_laptop(home: Path) -> Iterator[Laptop]:
    laptop = Laptop(home)

    class Service(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            laptop.received.append((self.headers.get("Authorization", "").removeprefix("Bearer "), request))
            laptop.paths.append(self.path)
            laptop.headers.append(self.headers)
            answer, streams = completion(request), request.get("stream")
            body = (events(answer) if streams else json.dumps(answer)).encode()
            self.send_response(200)
            self.send_header("Content-Type", "text/event-stream" if streams else "application/json")
            if request.get("model") == "stalls":
                self.end_headers()
                self.wfile.write(b'data: {"choices": [{"index": 0, "delta": {"content": "Well"}}]}\n\n')
                self.rfile.read()  # until the broker hangs up
                return
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def do_GET(self) -> None:
            """Describes the model that the path ends with."""
            laptop.received.append((self.headers.get("Authorization", "").removeprefix("Bearer "), {}))
            laptop.paths.append(self.path)
            body = json.dumps({"id": self.path.rpartition("/")[2], "object": "model"}).encode()
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *args: Any) -> None:
            pass

    (home / "bin").mkdir()
    (home / "service").mkdir()
    tls, authority = certified(home / "service" / "tls", HOSTS)
    (home / "bin" / "hexrd").symlink_to(Path(find_hexrd()).resolve())
    with ThreadingHTTPServer(("127.0.0.1", 0), Service) as server:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        laptop.env = {
            **NO_TELEMETRY,
            **{name: os.environ[name] for name in ("GOGC", "PYTHONPATH", "TMPDIR") if name in os.environ},
            "HOME": str(home),
            "PATH": f"{home}/bin:{Path(sys.executable).parent}:{os.defpath}",
            "HEXRD_CONNECT_TO": ",".join(f"{host}:443=127.0.0.1:{server.server_port}" for host in HOSTS),
            "HEXRD_UPSTREAM_CA": str(authority),
            "HEXRD_PRIVATE": "127.0.0.0/8",
        }
        serving = threading.Thread(target=server.serve_forever, args=(0.05,))
        serving.start()
        try:
            yield laptop
        finally:
            server.shutdown()
            serving.join()
            if "HEXR_ADDR" not in laptop.env:
                laptop.sh("hexrd dev stop")
