"""Stand-ins for Anthropic, OpenAI, Gemini, Brave Search, Slack and GitHub, which accept only the real keys.

A model that is offered a shell calls `sh task.sh`, and then answers ANSWER.
"""

import base64
import json
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from typing import Any

from standin import TLSServer

VARIABLES = {
    "api.anthropic.com": "ANTHROPIC_API_KEY",
    "api.openai.com": "OPENAI_API_KEY",
    "generativelanguage.googleapis.com": "GEMINI_API_KEY",
    "api.search.brave.com": "BRAVE_API_KEY",
    "slack.com": "SLACK_BOT_TOKEN",
    "api.github.com": "GITHUB_TOKEN",
    "github.com": "GITHUB_TOKEN",
}
REAL = "real-key-1234567890-"  # followed by the variable
ANSWER = "forty-two"
COMMIT = "c0ffee" + "0" * 34
TASK = "sh task.sh"
SHELLS = {
    "exec_command": {"cmd": TASK, "login": False, "yield_time_ms": 30_000},
    "bash": {"command": TASK, "description": "Runs the task"},
}

Json = dict[str, Any]


class Services(TLSServer):
    def __init__(self, certificate: Path, key: Path) -> None:
        super().__init__("127.0.0.1", Handler, certificate, key)
        self.bodies: list[str] = []
        self.refused: list[str] = []  # hosts


class Handler(BaseHTTPRequestHandler):
    server: Services
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        if not self.authorize():
            return
        if self.headers["Upgrade"]:
            self.reply("{}", status=426)  # Codex then uses HTTP
        elif "/info/refs" in self.path:
            self.reply(f"{COMMIT}\trefs/heads/main\n", "text/plain")
        elif self.path == "/user":
            self.reply('{"login": "octocat"}')
        elif "/web/search" in self.path:
            result = {"title": ANSWER, "url": "https://found.test", "description": ""}
            self.reply(json.dumps({"web": {"results": [result]}}))
        else:
            self.reply("{}", status=404)

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        self.server.bodies.append(body)
        if not self.authorize():
            return
        if self.path == "/v1/responses":
            events = openai_events(json.loads(body))
        elif ":streamGenerateContent" in self.path:
            events = [gemini_event(body)]
        else:
            events = [{"choices": [{"index": 0, "delta": {"content": ANSWER}, "finish_reason": "stop"}]}]
        self.reply("".join(f"data: {json.dumps(event)}\n\n" for event in events), "text/event-stream")

    def authorize(self) -> bool:
        scheme, _, key = self.headers.get("Authorization", "").partition(" ")
        if scheme == "Basic":
            key = base64.b64decode(key).decode().partition(":")[2]
        key = key or self.headers["X-Api-Key"] or self.headers["X-Goog-Api-Key"] or self.headers["X-Subscription-Token"]
        if key == REAL + VARIABLES[self.headers["Host"]]:
            return True
        self.server.refused.append(self.headers["Host"])
        self.reply('{"error": "wrong key"}', status=401)
        return False

    def reply(self, body: str, kind: str = "application/json", status: int = 200) -> None:
        self.send_response(status)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())


def openai_events(request: Json) -> list[Json]:
    shell = next((tool["name"] for tool in request.get("tools", []) if tool.get("name") in SHELLS), None)
    if shell and all(step.get("type") != "function_call_output" for step in request["input"]):
        return openai_stream("call", shell, SHELLS[shell])
    return openai_stream("answer", "", {})


def openai_stream(call: str, tool: str, arguments: Json) -> list[Json]:
    """Calls [NAMESPACE.]TOOL, or answers if there is none."""
    item: Json = {"id": call, "status": "completed"}
    deltas = []
    if tool:
        namespace, _, name = tool.rpartition(".")
        item |= {"type": "function_call", "call_id": call, "name": name, "arguments": json.dumps(arguments)}
        if namespace:
            item["namespace"] = namespace
    else:
        item |= {"type": "message", "role": "assistant", "content": [{"type": "output_text", "text": ANSWER}]}
        deltas = [{"type": "response.output_text.delta", "item_id": call, "delta": ANSWER}]
    usage = {"input_tokens": 1, "output_tokens": 1, "total_tokens": 2}
    response = {"id": "response", "created_at": 1, "model": "gpt-5", "usage": usage}
    return [
        {"type": "response.created", "response": response},
        {"type": "response.output_item.added", "output_index": 0, "item": item},
        *deltas,
        {"type": "response.output_item.done", "output_index": 0, "item": item},
        {"type": "response.completed", "response": response},
    ]


def gemini_event(request: str) -> Json:
    call = {"functionCall": {"name": "run_shell_command", "args": {"command": TASK}}}
    part = {"text": ANSWER} if '"functionResponse"' in request else call
    return {"candidates": [{"content": {"role": "model", "parts": [part]}, "finishReason": "STOP"}]}
