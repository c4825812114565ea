"""Stand-in models of Anthropic, OpenAI and Google that call a list of tools, one in each turn, and then answer."""

import json
from typing import ClassVar

from services import ANSWER, REAL, Handler, Json, openai_stream


class Scripted(Handler):
    calls: ClassVar[list[tuple[str, Json]]] = []  # tools and their arguments

    def authorize(self) -> bool:
        subscriber = ("api.anthropic.com", f"Bearer {REAL}CLAUDE_CODE_OAUTH_TOKEN")
        return (self.headers["Host"], self.headers["Authorization"]) == subscriber or super().authorize()

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        self.server.bodies.append(body)
        if not self.authorize():
            return
        result, model = MODELS[self.headers["Host"]]
        turn = body.count(f'"{result}"')
        offered = f'"{self.calls[0][0]}"' in body  # not so in a request for a title
        tool, arguments = self.calls[turn] if offered and turn < len(self.calls) else ("", {})
        self.reply("".join(map(frame, model(f"call_{turn}", tool, arguments))), "text/event-stream")


def frame(event: Json) -> str:
    name = f"event: {event['type']}\n" if "type" in event else ""
    return f"{name}data: {json.dumps(event)}\n\n"


def anthropic(call: str, tool: str, arguments: Json) -> list[Json]:
    block: Json = {"type": "text", "text": ""}
    delta = {"type": "text_delta", "text": ANSWER}
    if tool:
        block = {"type": "tool_use", "id": call, "name": tool, "input": {}}
        delta = {"type": "input_json_delta", "partial_json": json.dumps(arguments)}
    usage = {"input_tokens": 1, "output_tokens": 1}
    message = {"id": call, "type": "message", "role": "assistant", "model": "claude", "content": [], "usage": usage}
    return [
        {"type": "message_start", "message": message},
        {"type": "content_block_start", "index": 0, "content_block": block},
        {"type": "content_block_delta", "index": 0, "delta": delta},
        {"type": "content_block_stop", "index": 0},
        {"type": "message_delta", "delta": {"stop_reason": "tool_use" if tool else "end_turn"}, "usage": usage},
        {"type": "message_stop"},
    ]


def google(_call: str, tool: str, arguments: Json) -> list[Json]:
    part = {"functionCall": {"name": tool, "args": arguments}} if tool else {"text": ANSWER}
    return [{"candidates": [{"content": {"role": "model", "parts": [part]}, "finishReason": "STOP"}]}]


MODELS = {
    "api.anthropic.com": ("tool_result", anthropic),
    "api.openai.com": ("function_call_output", openai_stream),
    "generativelanguage.googleapis.com": ("functionResponse", google),
}
