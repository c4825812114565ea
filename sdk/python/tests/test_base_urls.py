"""What the base URLs of `hexrd run` give to somebody who reads a program's logs or spans."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest

from .laptop import Laptop, open_laptop

TRACED = """
import logging, os, anthropic, hexr, openai
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider, export

logging.basicConfig(level=logging.INFO)
provider = TracerProvider()
provider.add_span_processor(export.SimpleSpanProcessor(export.ConsoleSpanExporter()))
trace.set_tracer_provider(provider)

@hexr.hexr_agent("crew", "dev", "writer")
def work():
    chat = {"model": "m", "max_tokens": 1, "messages": [{"role": "user", "content": "Why?"}]}
    openai.OpenAI(api_key=hexr.vault.provider("OPENAI_API_KEY")).chat.completions.create(**chat)
    anthropic.Anthropic().messages.create(**chat)
    with trace.get_tracer("tool").start_as_current_span("fetch"):
        raise LookupError("404 for " + os.environ["OPENAI_BASE_URL"])

try:
    work()
except LookupError:
    pass
"""

LOG_READER = """
front=${OPENAI_BASE_URL%/api.openai.com/v1}
curl -s -d{} -H x-api-key:hexr~ANTHROPIC_API_KEY $front/api.anthropic.com/v1/messages
curl -s -d{} -H x-api-key:hexr~ANTHROPIC_API_KEY -x ${front%/*} -U hexrd:${front##*/} -w '%{http_connect}' \\
    https://api.anthropic.com/v1/messages || true
"""


@pytest.fixture(scope="module")
def laptop(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Laptop]:
    with open_laptop(tmp_path_factory.mktemp("home")) as opened:
        for service in ("openai", "anthropic"):
            opened.put("crew/*", f"{service.upper()}_API_KEY", f"sk-real-{service}", f"--broker {service}")
        yield opened


def test_a_base_url_opens_neither_another_service_nor_the_proxy(laptop: Laptop) -> None:
    (laptop.home / "reader.sh").write_text(LOG_READER)
    laptop.paths.clear()
    answers = laptop.sh("hexrd run --proxy --as dev/crew sh reader.sh").stdout
    assert not laptop.paths
    assert re.search(r"(?s)OTHER_SERVICE.*407$", answers)


@pytest.mark.long
def test_spans_have_no_key_of_a_base_url(laptop: Laptop) -> None:
    (laptop.home / "traced.py").write_text(TRACED)
    done = laptop.sh("hexrd run --as dev/crew/main,dev/crew/writer python traced.py")
    assert laptop.paths[-2:] == ["/v1/chat/completions", "/v1/messages"]
    logged = re.findall(r"POST http://[\d.:]+/(\w+)/", done.stderr)
    assert [key in done.stdout for key in logged] == [False, False]
    assert "/REDACTED/api.anthropic.com/v1/messages" in done.stdout
    assert "/REDACTED/api.openai.com/v1" in done.stdout


OWN_SPAN = """
import os, hexr
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider

trace.set_tracer_provider(TracerProvider())
span = trace.get_tracer("tool").start_span("fetch", attributes={"url": os.environ["OPENAI_BASE_URL"]})
hexr.hexr_agent("crew", "dev")(span.end)()
print(span.attributes["url"])
"""


def test_a_programs_own_span_has_no_key_of_a_base_url(laptop: Laptop) -> None:
    (laptop.home / "span.py").write_text(OWN_SPAN)
    assert laptop.sh("hexrd run --as dev/crew python span.py").stdout.endswith("/REDACTED/api.openai.com/v1\n")
