"""Stand-ins for the services that the applications call. They record every request, and accept only the real keys.

A search or a page yields a fact, such as fact-tavily. A model calls its first tool until it knows a fact, and then
answers with the facts in its prompt. So an application's result shows which of its calls worked.
"""

import base64
import hashlib
import json
import re
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from typing import Any, NamedTuple

from standin import TLSServer

KEYS = {
    "ANTHROPIC_API_KEY": "sk-ant-api03-Zq7RealAnthropic4Xw9Lm2Vb8Tn",
    "OPENAI_API_KEY": "sk-proj-Zq7RealOpenAI4Xw9Lm2Vb8Tn5Kd",
    "SERPER_API_KEY": "5e49e4c1a07b3d62f8910c7ab45de3f6021b9c8d",
    "SLACK_APP_TOKEN": "xapp-1-A07-Zq7RealSlackApp4Xw9Lm2Vb8Tn5Kd",
    "SLACK_BOT_TOKEN": "xoxb-17-Zq7RealSlackBot4Xw9Lm2Vb8Tn5Kd",
    "STRIPE_SECRET_KEY": "sk_test_Zq7RealStripe4Xw9Lm",
    "TAVILY_API_KEY": "tvly-Zq7RealTavily4Xw9Lm2Vb8Tn5Kd",
    "TELEGRAM_BOT_TOKEN": "7012345678:AAZq7RealTelegram4Xw9Lm2Vb8Tn5Kd",
}
PAGE = "https://news.example.com/tides"
PRIVATE_HOST = "intranet.example.com"

Json = dict[str, Any]
Reply = Json | list[Json] | str  # a JSON document, a stream of events or an HTML page


def facts(prompt: object) -> str:
    return " ".join(sorted(set(re.findall(r"fact-[a-z]+", str(prompt)))))


def chat_message(request: Json) -> Json:
    prompt = str(request["messages"])
    known = facts(prompt)
    if request.get("tools") and not known and request["messages"][-1]["role"] != "tool":
        tool = request["tools"][0]["function"]
        arguments = json.dumps(dict.fromkeys(tool["parameters"].get("required", []), "tides"))
        function = {"name": tool["name"], "arguments": arguments}
        return {"content": None, "tool_calls": [{"index": 0, "id": "call", "type": "function", "function": function}]}
    answer = f"OpenAI knows: {known}"
    # Some frameworks ask for JSON. Each key is a text that only such a prompt has.
    formats = {
        "<browser_state>": {"memory": "", "action": [{"done": {"text": answer, "success": True}}]},
        "agent_role_prompt": {"server": "Researcher", "agent_role_prompt": "You research."},
        "respond with a list of strings": ["tide tables"],
    }
    return {"content": next((json.dumps(reply) for text, reply in formats.items() if text in prompt), answer)}


def openai(path: str, body: str) -> Reply:
    request = json.loads(body)
    usage = {"prompt_tokens": 1, "completion_tokens": 1, "total_tokens": 2}
    reply = {"id": "reply", "created": 1, "model": request["model"], "usage": usage}
    if path == "/v1/embeddings":
        return reply | {"data": [{"index": i, "embedding": [1.0, 0.0]} for i in range(len(request["input"]))]}
    if path == "/v1/responses/input_tokens":
        return {"input_tokens": 1}
    message = chat_message(request) | {"role": "assistant"}
    choice = {"index": 0, "finish_reason": "tool_calls" if "tool_calls" in message else "stop"}
    if request.get("stream"):
        if not request.get("stream_options", {}).get("include_usage"):
            del reply["usage"]
        return [reply | {"object": "chat.completion.chunk", "choices": [choice | {"delta": message}]}]
    return reply | {"object": "chat.completion", "choices": [choice | {"message": message}]}


def anthropic(_: str, body: str) -> Reply:
    content = [{"type": "text", "text": f"Anthropic knows: {facts(body)}"}]
    return {"id": "reply", "type": "message", "role": "assistant", "content": content, "stop_reason": "end_turn"}


def telegram(path: str, body: str) -> Reply:
    message = {"message_id": 1, "date": 1, "chat": {"id": 1, "type": "private"}, "text": "fact-telegram"}
    results = {
        "getMe": {"id": 7012345678, "is_bot": True, "first_name": "Tides", "username": "tides_bot"},
        "getUpdates": [] if "offset" in body else [{"update_id": 1, "message": message}],
        "sendMessage": message,
    }
    return {"ok": True, "result": results[path.rpartition("/")[2]]}


def slack(*_: str) -> Reply:
    return {"ok": True, "user_id": "U1", "bot_id": "B1", "url": "wss://wss-primary.slack.com/link"}


def slack_events(*_: str) -> Reply:
    event = {"type": "app_mention", "user": "U2", "channel": "C1", "text": "fact-slack"}
    payload = {"type": "event_callback", "team_id": "T1", "event": event}
    return [{"type": "hello"}, {"type": "events_api", "envelope_id": "1", "payload": payload}]


def page(fact: str) -> str:
    text = "The Moon's gravity raises two tides a day. " * 10  # scrapers skip short pages
    return f'<html><title>Tides</title><link rel="icon" href="data:,"><body><h1>{fact}</h1><p>{text}</p></body></html>'


# For each host: the variable of the key that it requires, and its reply to a path and a body.
HOSTS: dict[str, tuple[str | None, Callable[[str, str], Reply]]] = {
    "api.anthropic.com": ("ANTHROPIC_API_KEY", anthropic),
    "api.openai.com": ("OPENAI_API_KEY", openai),
    "api.stripe.com": ("STRIPE_SECRET_KEY", lambda *_: {"object": "product", "name": "fact-stripe"}),
    "api.tavily.com": ("TAVILY_API_KEY", lambda *_: {"results": [{"url": PAGE, "content": "fact-tavily"}]}),
    "api.telegram.org": ("TELEGRAM_BOT_TOKEN", telegram),
    "google.serper.dev": ("SERPER_API_KEY", lambda *_: {"organic": [{"link": PAGE, "title": "fact-serper"}]}),
    "news.example.com": (None, lambda *_: page("fact-page")),
    "slack.com": (None, slack),  # it has two keys, which the recorded requests show
    "wss-primary.slack.com": (None, slack_events),
    PRIVATE_HOST: (None, lambda *_: page("fact-private")),
}


class Request(NamedTuple):
    method: str
    host: str
    path: str
    keys: tuple[str, ...]  # the variables whose real values are in the path, the headers or the body
    body: str


def canonical(body: str) -> str:
    try:
        return json.dumps(json.loads(body), sort_keys=True, separators=(",", ":"))
    except ValueError:
        return body


class Services(TLSServer):
    def __init__(self, certificate: Path, key: Path) -> None:
        super().__init__("", Handler, certificate, key)
        self.requests: set[Request] = set()


class Handler(BaseHTTPRequestHandler):
    server: Services
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        host = self.headers["Host"].removesuffix(":443")
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        keys = tuple(name for name, key in KEYS.items() if key in f"{self.path} {self.headers} {body}")
        self.server.requests.add(Request(self.command, host, self.path, keys, canonical(body)))
        required, reply = HOSTS[host]
        if required and required not in keys:
            self.send(401, {"error": "wrong key"})
        elif self.headers["Upgrade"]:
            self.send_in_websocket(reply(self.path, body))
        else:
            self.send(200, reply(self.path, body))

    def do_POST(self) -> None:
        self.do_GET()

    def send_in_websocket(self, events: Reply) -> None:
        """Sends each event as a text frame (RFC 6455), and waits for the client to hang up."""
        challenge = self.headers["Sec-WebSocket-Key"] + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
        self.send_response(101)
        self.send_header("Connection", "Upgrade")
        self.send_header("Upgrade", "websocket")
        self.send_header("Sec-WebSocket-Accept", base64.b64encode(hashlib.sha1(challenge.encode()).digest()).decode())
        self.end_headers()
        for event in events:
            text = json.dumps(event).ljust(126).encode()  # from that size, a frame's length has two bytes
            self.wfile.write(b"\x81\x7e" + len(text).to_bytes(2, "big") + text)
        self.rfile.read()

    def send(self, status: int, reply: Reply) -> None:
        match reply:
            case str():
                kind, body = "text/html", reply
            case list():
                events = [*map(json.dumps, reply), "[DONE]"]
                kind, body = "text/event-stream", "".join(f"data: {event}\n\n" for event in events)
            case _:
                kind, body = "application/json", json.dumps(reply)
        self.send_response(status)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(body.encode())))
        self.end_headers()
        self.wfile.write(body.encode())
