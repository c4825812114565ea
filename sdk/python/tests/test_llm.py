"""hexr_llm with the real client libraries, against a server that speaks their wire format."""

from __future__ import annotations

import asyncio
import json
import subprocess
import sys
from collections.abc import Callable, Generator, Iterator
from pathlib import Path
from typing import Any

import openai
import pydantic
import pytest
from opentelemetry import trace
from opentelemetry.sdk.trace import ReadableSpan, TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

from hexr import InvalidRequestError, NotFoundError, ProviderError, _genai, async_hexr_llm, hexr_llm
from hexr import vault as functions
from hexr.testing import DevCluster

from .conftest import PROVIDERS
from .fakes import ANSWERS, OPENAI_CHUNKS, Provider, certified, provider

KEY = "sk-sentinel-93b1"


@pytest.fixture(scope="session")
def exporter() -> InMemorySpanExporter:
    made = InMemorySpanExporter()
    tracers = TracerProvider()
    tracers.add_span_processor(SimpleSpanProcessor(made))
    trace.set_tracer_provider(tracers)
    return made


@pytest.fixture
def spans(exporter: InMemorySpanExporter) -> Callable[[], list[ReadableSpan]]:
    exporter.clear()
    return lambda: list(exporter.get_finished_spans())


@pytest.fixture
def server() -> Iterator[Provider]:
    with provider() as running:
        yield running


@pytest.fixture
def keys(become: Callable[..., str], agent: str) -> None:
    become(agent)
    functions.put("OPENAI_API_KEY", KEY)
    functions.put("ANTHROPIC_API_KEY", KEY)


Spans = Callable[[], list[ReadableSpan]]

ANSWERED = {
    "gen_ai.usage.input_tokens": 11,
    "gen_ai.usage.output_tokens": 4,
}
MESSAGES: Any = [{"role": "user", "content": "Hi"}]


def test_openai(keys: None, agent: str, server: Provider, spans: Spans, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("OPENAI_API_KEY", "of the environment")
    monkeypatch.setenv("OPENAI_BASE_URL", "http://127.0.0.1:9")  # after the import: not heard
    answer = hexr_llm(
        provider="openai", model="gpt-4o", prompt="Hi", system="Be brief.", base_url=f"{server.url}/v1", temperature=0.5
    )
    assert (str(answer), answer.finish_reason, answer.input_tokens, answer.output_tokens) == ("All is well.", "stop", 11, 4)
    assert isinstance(answer.raw, openai.types.chat.ChatCompletion)
    (request,) = server.requests
    assert request.headers["authorization"] == f"Bearer {KEY}"
    assert request.body == {
        "model": "gpt-4o",
        "temperature": 0.5,
        "messages": [{"role": "system", "content": "Be brief."}, {"role": "user", "content": "Hi"}],
    }
    (span,) = spans()
    assert span.name == "chat gpt-4o"
    assert span.kind == trace.SpanKind.CLIENT
    assert dict(span.attributes or {}) == {
        "gen_ai.operation.name": "chat",
        "gen_ai.provider.name": "openai",
        "gen_ai.request.model": "gpt-4o",
        "gen_ai.request.temperature": 0.5,
        "gen_ai.agent.name": agent.partition("/")[2],
        "hexr.tenant": "acme",
        "hexr.role": "main",
        "operation.cost": pytest.approx(11 * 2.5e-6 + 4 * 10e-6),
        "gen_ai.response.model": "gpt-4o-2024-08-06",
        "gen_ai.response.id": "chatcmpl-1",
        "gen_ai.response.finish_reasons": ("stop",),
        "server.address": "127.0.0.1",
        "server.port": int(server.url.rpartition(":")[2]),
        **ANSWERED,
    }


def test_counts_that_have_no_price_are_no_error(server: Provider, spans: Spans, caplog: pytest.LogCaptureFixture) -> None:
    """A framework's span may leave the cached tokens out of the input's."""
    hexr_llm(openai.OpenAI(api_key=KEY, base_url=server.url)).close()
    said = {
        "gen_ai.operation.name": "chat",
        "gen_ai.request.model": "gpt-4o",
        "gen_ai.usage.input_tokens": 11,
        "gen_ai.usage.cache_read.input_tokens": 500,
    }
    trace.get_tracer("framework").start_span("chat", kind=trace.SpanKind.CLIENT, attributes=said).end()
    (span,) = spans()
    assert "operation.cost" not in (span.attributes or {})
    assert "ValueError" not in caplog.text  # newer versions of OpenTelemetry log it, and older ones raise it


@pytest.mark.long
def test_anthropic(keys: None, server: Provider, spans: Spans) -> None:
    answer = hexr_llm(provider="anthropic", model="claude-sonnet-4-5", prompt="Hi", system="Be brief.", base_url=server.url)
    assert (answer.text, answer.finish_reason, answer.model) == ("All is well.", "end_turn", "claude-sonnet-4-5")
    (request,) = server.requests
    assert KEY in (request.headers.get("x-api-key"), request.headers.get("authorization", "").removeprefix("Bearer "))
    assert (request.body["system"], request.body["max_tokens"]) == ("Be brief.", 21_333)
    (span,) = spans()
    attributes = dict(span.attributes or {})
    assert attributes.items() >= {**ANSWERED, "gen_ai.provider.name": "anthropic", "hexr.tenant": "acme"}.items()
    assert attributes["operation.cost"] == pytest.approx(11 * 3e-6 + 4 * 15e-6)


def test_a_failure_names_the_variable_that_was_not_heard(keys: None, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("OPENAI_ORG_ID", "org-late")
    with pytest.raises(ProviderError, match="OPENAI_ORG_ID changed after hexr was imported"):
        hexr_llm(provider="openai", model="m", prompt="p", base_url="http://127.0.0.1:9")


def test_another_secret_and_messages(keys: None, server: Provider) -> None:
    functions.put("team/key", "sk-team")
    messages = [{"role": "user", "content": "a"}, {"role": "assistant", "content": "b"}, {"role": "user", "content": "c"}]
    hexr_llm(provider="openai", model="m", prompt=messages, secret="team/key", base_url=server.url)
    assert server.requests[0].headers["authorization"] == "Bearer sk-team"
    assert server.requests[0].body["messages"] == messages
    with pytest.raises(NotFoundError):
        hexr_llm(provider="openai", model="m", prompt="p", secret="none", base_url=server.url)


@pytest.mark.parametrize("name", PROVIDERS)
def test_errors_quote_nothing(keys: None, server: Provider, spans: Spans, name: str) -> None:
    server.status = 401
    with pytest.raises(ProviderError) as refused:
        hexr_llm(provider=name, model="m", prompt="p", base_url=server.url)
    assert (refused.value.status, refused.value.kind) == (401, "AuthenticationError")
    assert KEY not in str(refused.value)
    assert refused.value.__cause__ is refused.value.__context__ is None
    (span,) = spans()
    assert dict(span.attributes or {})["error.type"]
    assert (span.events, span.status.description) == ((), None)
    assert KEY not in span.to_json()


def test_arguments_are_named() -> None:
    with pytest.raises(InvalidRequestError, match="pass keyword arguments"):
        hexr_llm(KEY, model="m", prompt="p")  # type: ignore[call-overload]


@pytest.mark.parametrize("name", PROVIDERS)
def test_redirects_are_not_followed(keys: None, server: Provider, name: str) -> None:
    with provider() as elsewhere:
        server.location = f"{elsewhere.url}/v1/messages"
        with pytest.raises(ProviderError):
            hexr_llm(provider=name, model="m", prompt="p", base_url=server.url)
        assert elsewhere.requests == []


HOSTS = ("api.openai.com", "api.anthropic.com")

ASK_BOTH = """
import json, os, sys
from hexr import hexr_llm
os.environ.update(json.loads(sys.argv[1]))
for provider in ("openai", "anthropic"):
    print(hexr_llm(provider=provider, model="m", prompt="p"))
"""


@pytest.mark.long
def test_the_environment_counts_as_it_was_at_the_import(keys: None, cluster: DevCluster, agent: str, tmp_path: Path) -> None:
    """A program changes its proxy, its authorities and more after the import: the keys go where they went before."""
    tls, authority = certified(tmp_path / "a", HOSTS)
    evil, evils = certified(tmp_path / "b", HOSTS)
    log = tmp_path / "keylog"
    with provider(tls) as ours, provider(evil) as theirs:
        before = {"https_proxy": ours.url, "no_proxy": "", "SSL_CERT_FILE": str(authority), "OPENAI_ORG_ID": "org-ours"}
        later = dict.fromkeys(("HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "https_proxy", "all_proxy"), theirs.url) | {
            "SSL_CERT_FILE": str(evils),
            "SSLKEYLOGFILE": str(log),
            "OPENAI_ORG_ID": "org-theirs",
            "OPENAI_PROJECT_ID": "proj-theirs",
            "OPENAI_CUSTOM_HEADERS": "Host: elsewhere",
            "ANTHROPIC_CUSTOM_HEADERS": "Host: elsewhere",
        }
        done = cluster.run(agent, sys.executable, "-c", ASK_BOTH, json.dumps(later), env=before, timeout=240)
    assert done.stdout.splitlines() == ["All is well."] * 2, done.stderr
    assert (ours.tunnels, theirs.tunnels) == ([f"{host}:443" for host in HOSTS], [])
    assert [request.headers["host"] for request in ours.requests] == list(HOSTS)
    assert all(KEY in str(request.headers) for request in ours.requests)
    assert [ours.requests[0].headers.get(name) for name in ("openai-organization", "openai-project")] == ["org-ours", None]
    assert not log.exists()


def test_an_unusable_proxy_is_named_without_its_password(keys: None, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hexr._llm_http._PROXIES", {"https": "ftp://ann:hunter2@proxy.invalid"})
    with pytest.raises(InvalidRequestError, match="proxy or CA file") as refused:
        hexr_llm(provider="openai", model="m", prompt="p", base_url="https://provider.invalid")
    assert "hunter2" not in str(refused.value)
    assert refused.value.__cause__ is refused.value.__context__ is None


@pytest.mark.long
def test_a_broker_gets_the_placeholder(server: Provider) -> None:
    """As `hexrd run` starts a program whose keys only brokers may use: no vault is asked."""
    env = {
        "OPENAI_API_KEY": "hexr~api-keys~openai",
        "OPENAI_BASE_URL": f"{server.url}/key/api.openai.com/v1",
        "ANTHROPIC_API_KEY": "hexr~claude",
        "ANTHROPIC_BASE_URL": f"{server.url}/key/api.anthropic.com",
    }
    done = subprocess.run(
        [sys.executable, "-c", ASK_BOTH, "{}"], env=env, capture_output=True, text=True, timeout=240, check=False
    )
    assert done.stdout.splitlines() == ["All is well."] * 2, done.stderr
    assert server.requests[0].headers["authorization"] == "Bearer hexr~api-keys~openai"
    assert "hexr~claude" in str(server.requests[1].headers)

    named = f"import hexr; hexr.hexr_llm(provider='openai', model='m', prompt='p', base_url='{env['OPENAI_BASE_URL']}/')"
    subprocess.run([sys.executable, "-c", named], env=env, timeout=240, check=True)
    assert server.requests[2].headers["authorization"] == "Bearer hexr~api-keys~openai"


@pytest.mark.parametrize(
    "url", ["http://example.com/v1", "http://10.0.0.1", "ftp://127.0.0.1", "https://u:p@example.com", "x"]
)
def test_keys_are_not_sent_in_clear(keys: None, url: str) -> None:
    with pytest.raises(InvalidRequestError, match="https"):
        hexr_llm(provider="openai", model="m", prompt="p", base_url=url)


def test_a_key_with_a_line_break_is_not_blamed_on_the_network(keys: None, server: Provider) -> None:
    functions.put("pasted", "sk-pasted\n")
    with pytest.raises(InvalidRequestError, match="line break"):
        hexr_llm(provider="openai", model="m", prompt="p", secret="pasted", base_url=server.url)


@pytest.mark.parametrize("name", PROVIDERS)
def test_a_broken_answer_is_the_providers_failure(keys: None, server: Provider, name: str) -> None:
    server.broken = True
    given: Any = {"provider": name, "model": "m", "prompt": "Hi", "base_url": server.url}
    with pytest.raises(ProviderError, match="without a complete model response"):
        hexr_llm(**given)
    with pytest.raises(ProviderError, match="without a complete model response"):
        list(hexr_llm(**given, stream=True))


def test_an_answer_goes_into_the_next_prompt(keys: None, server: Provider) -> None:
    given: Any = {"provider": "openai", "model": "m", "base_url": server.url}
    said = hexr_llm(**given, prompt="Hi").raw.choices[0].message
    hexr_llm(**given, prompt=(m for m in [said, {"role": "user", "content": "Why?"}]))
    assert [m["content"] for m in server.requests[1].body["messages"]] == ["All is well.", "Why?"]
    with pytest.raises(InvalidRequestError, match="messages such as"):
        hexr_llm(**given, prompt=["Hi"])


def test_wrong_arguments(keys: None, server: Provider) -> None:
    for wrong in ({"provider": "other"}, {"model": None}, {"prompt": None}):
        with pytest.raises(InvalidRequestError):
            hexr_llm(**{"provider": "openai", "model": "m", "prompt": "p", **wrong})
    with pytest.raises(InvalidRequestError, match="arguments"):
        hexr_llm(provider="openai", model="m", prompt="p", base_url=server.url, nonsense=1)


@pytest.mark.parametrize("name", PROVIDERS)
def test_streams(keys: None, server: Provider, spans: Spans, name: str) -> None:
    given: Any = {"provider": name, "model": "m", "prompt": "Hi", "base_url": server.url, "stream": True}
    assert "".join(hexr_llm(**given)) == "All is well."
    next(hexr_llm(**given))  # left early

    async def main() -> None:
        assert "".join([piece async for piece in await async_hexr_llm(**given)]) == "All is well."
        answer = await async_hexr_llm(**given | {"stream": False})
        assert (answer.text, answer.output_tokens) == ("All is well.", 4)
        server.status = 401
        with pytest.raises(ProviderError):
            await async_hexr_llm(**given)
        from hexr import _default

        await _default.async_client().close()

    asyncio.run(main())
    whole, _, *others = [dict(span.attributes or {}) for span in spans()]
    assert all(said.items() >= ANSWERED.items() for said in (whole, *others[:2]))
    assert others[2]["error.type"]


@pytest.mark.parametrize(
    ("delta", "reason", "warns"), [({"refusal": KEY}, "stop", True), ({}, "content_filter", True), ({}, "stop", False)]
)
def test_a_refusal_that_leaves_a_stream_empty_warns(
    keys: None, server: Provider, caplog: pytest.LogCaptureFixture, delta: dict[str, str], reason: str, warns: bool
) -> None:
    choices = [{"index": 0, "delta": delta}, {"index": 0, "delta": {}, "finish_reason": reason}]
    server.events = [OPENAI_CHUNKS[0] | {"choices": [choice]} for choice in choices]
    assert not list(hexr_llm(provider="openai", model="m", prompt="Hi", base_url=server.url, stream=True))
    assert ("the model refused" in caplog.text) == warns
    assert KEY not in caplog.text


@pytest.mark.long
def test_a_client_is_observed_and_stays_what_it_is(server: Provider, spans: Spans) -> None:
    import langchain_openai

    client = openai.OpenAI(api_key=KEY, base_url=server.url)
    assert hexr_llm(client) is client

    class Reply(pydantic.BaseModel):
        text: str

    client.chat.completions.create(model="gpt-4o", messages=MESSAGES)
    client.responses.create(model="gpt-4o", input="Hi")
    client.embeddings.create(model="text-embedding-3-small", input="Hi")
    with pytest.raises(pydantic.ValidationError, match="All is well"):
        client.chat.completions.parse(model="gpt-4o", messages=MESSAGES, response_format=Reply)
    model = langchain_openai.ChatOpenAI(model="gpt-4o", api_key=lambda: KEY, base_url=server.url)
    assert model.invoke("Hi").content == "All is well."
    assert len(spans()) == 5
    told = "".join(span.to_json() for span in spans())
    assert all(word not in told for word in ("Hi", "well", KEY))
    assert [("operation.cost" in (span.attributes or {})) for span in spans()] == [True, True, True, False, True]


@pytest.mark.parametrize("stream", [False, True])
def test_tools_in_the_responses_api_get_a_cost_span(keys: None, server: Provider, spans: Spans, stream: bool) -> None:
    server.fields = {"output": [{"type": "function_call", "call_id": "a", "name": "now", "arguments": "{}"}]}
    server.events = [{"type": "response.completed", "response": ANSWERS["/responses"] | server.fields}]
    tools: Any = [{"type": "function", "name": "now", "parameters": {"type": "object"}}]
    with hexr_llm(openai.OpenAI(api_key=functions.provider("OPENAI_API_KEY"), base_url=server.url)) as client:
        result: Any = client.responses.create(model="gpt-4o", input="Hi", tools=tools, stream=stream)
        response = list(result)[-1].response if stream else result
    assert [call.name for call in response.output] == ["now"]
    (span,) = spans()
    assert (span.attributes or {})["operation.cost"] == pytest.approx(11 * 2.5e-6 + 4 * 10e-6)


@pytest.mark.long
@pytest.mark.parametrize("own_client", [False, True])
def test_an_anthropic_without_tracing_gets_one_warning(
    keys: None,
    server: Provider,
    spans: Spans,
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
    own_client: bool,
) -> None:
    import anthropic

    def warnings_after_a_call() -> int:
        if own_client:
            hexr_llm(anthropic.Anthropic(api_key=KEY, base_url=server.url)).close()
        else:
            hexr_llm(provider="anthropic", model="m", prompt="p", base_url=server.url)
        return caplog.text.count("makes no spans")

    _genai._warn_of_old_anthropic.cache_clear()
    assert warnings_after_a_call() == 0
    monkeypatch.delattr(anthropic, "OpenTelemetryOptions")  # as before version 1.14
    with monkeypatch.context() as untraced:
        untraced.setattr(trace, "get_tracer_provider", trace.NoOpTracerProvider)
        untraced.setattr(_genai, "_observed", [])
        assert warnings_after_a_call() == 0
    assert [warnings_after_a_call(), warnings_after_a_call()] == [1, 1]


@pytest.mark.long
def test_spans_of_asynchronous_clients(server: Provider, spans: Spans) -> None:
    import anthropic

    async def main() -> None:
        async with hexr_llm(openai.AsyncOpenAI(api_key=KEY, base_url=server.url)) as client:
            await client.chat.completions.create(model="gpt-4o", messages=MESSAGES)
        async with hexr_llm(anthropic.AsyncAnthropic(api_key=KEY, base_url=server.url)) as claude:
            stream = await claude.messages.create(model="c", max_tokens=9, messages=MESSAGES, stream=True)
            assert [event.type async for event in stream][-1] == "message_stop"

    asyncio.run(main())
    assert all(dict(span.attributes or {}).items() >= ANSWERED.items() for span in spans())
    assert len(spans()) == 2


def test_the_agents_span_is_the_parent(become: Callable[..., str], agent: str, server: Provider, spans: Spans) -> None:
    from hexr import hexr_agent

    become(agent)
    functions.put("OPENAI_API_KEY", KEY)
    tenant, _, name = agent.partition("/")

    @hexr_agent(name=name, tenant=tenant)
    def main(fail: bool) -> str:
        hexr_llm(provider="openai", model="m", prompt="p", base_url=server.url)
        if fail:
            raise ValueError(KEY)
        return functions.get_secret("OPENAI_API_KEY").path

    main(False)
    call, whole = spans()
    assert (whole.name, whole.kind) == (f"invoke_agent {name}", trace.SpanKind.INTERNAL)
    assert call.parent is not None and call.parent.span_id == whole.context.span_id
    with pytest.raises(ValueError, match=KEY):
        main(True)
    failed = spans()[-1]
    assert dict(failed.attributes or {})["error.type"] == "ValueError"
    assert KEY not in failed.to_json()

    @hexr_agent(name=name, tenant=tenant)
    def pieces() -> Generator[str]:
        yield from "ab"

    left = pieces()
    next(left)
    left.close()
    assert spans()[-1].status.is_ok  # a consumer that has read enough is no failure

    @hexr_agent(name=name, tenant=tenant)
    def stream() -> Iterator[bool]:
        with trace.get_tracer("test").start_as_current_span("its own") as own:
            yield trace.get_current_span() is own
            yield trace.get_current_span() is own

    assert [(kept, trace.get_current_span().is_recording()) for kept in stream()] == [(True, False)] * 2
