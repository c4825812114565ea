# How each preset's service behaves, and its clients' main calls. A service without an official client has a popular one, or plain HTTP.
#
#   host     must get the key; a client may name another
#   wants    the text that a request must contain, with {} for the key. The default is a bearer token
#   prefix   the start of the key
#   env      other lines of the imported file
#   answer   the response, with status or else 200. The default is a chat completion
#   clients  a package for python or node, and a call, which can use the variables key and chat. `hexrd run` must print nothing.
#            It runs in the default mode. If the preset has base URLs, it also runs with --proxy=false, or with --proxy if it or its preset says so

airtable:
  host: api.airtable.com
  answer: '{"records": []}'
  clients:
    - python: pyairtable
      call: import pyairtable; pyairtable.Api(key).table("app1", "t").all()
    - node: airtable
      call: import Airtable from "airtable"; await new Airtable().base("app1")("t").select().all()

anthropic:
  host: api.anthropic.com
  wants: "X-Api-Key: {}"
  answer: '{"type": "message", "content": []}'
  clients:
    - python: anthropic
      call: import anthropic; anthropic.Anthropic().messages.create(**chat, max_tokens=1)
    - node: "@anthropic-ai/sdk"
      call: 'import Anthropic from "@anthropic-ai/sdk"; await new Anthropic().messages.create({ ...chat, max_tokens: 1 })'

apify:
  host: api.apify.com
  answer: >
    {"data": {"id": "r", "actId": "a", "userId": "u", "startedAt": "2026-01-01T00:00:00Z", "status": "READY", "meta": {"origin": "API"}, "stats": {},
    "options": {"build": "b", "timeoutSecs": 1, "memoryMbytes": 128, "diskMbytes": 1}, "buildId": "b", "generalAccess": "RESTRICTED",
    "defaultKeyValueStoreId": "k", "defaultDatasetId": "d", "defaultRequestQueueId": "q"}}
  clients:
    - python: apify-client
      call: from apify_client import ApifyClient; ApifyClient(key, max_retries=1).actor("acme/a").start()
    - node: apify-client
      call: 'import { ApifyClient } from "apify-client"; await new ApifyClient({ token: key, maxRetries: 0 }).actor("acme/a").start()'

assemblyai:
  host: api.assemblyai.com
  wants: "Authorization: {}"
  answer: '{"id": "t", "status": "completed", "audio_url": "https://a.example/a"}'
  clients:
    - python: assemblyai
      call: import assemblyai; assemblyai.Transcriber().transcribe("https://a.example/a")
    - python: assemblyai
      host: api.eu.assemblyai.com
      call: import assemblyai; assemblyai.settings.base_url = "https://api.eu.assemblyai.com"; assemblyai.Transcriber().transcribe("https://a.example/a")
    - node: assemblyai
      call: 'import { AssemblyAI } from "assemblyai"; await new AssemblyAI({ apiKey: key }).transcripts.transcribe({ audio: "https://a.example/a" })'

azure-openai:
  host: shop.openai.azure.com
  wants: "Api-Key: {}"
  env: "AZURE_OPENAI_ENDPOINT=https://shop.openai.azure.com\nOPENAI_API_VERSION=2024-10-21"
  clients:
    - python: openai
      call: import openai; openai.AzureOpenAI().chat.completions.create(**chat)
    - node: openai
      call: import { AzureOpenAI } from "openai"; await new AzureOpenAI().chat.completions.create(chat)

brave:
  host: api.search.brave.com
  wants: "X-Subscription-Token: {}"
  clients:
    - python: requests
      call: 'import requests; requests.get("https://api.search.brave.com/res/v1/web/search?q=hi", headers={"X-Subscription-Token": key})'

cerebras:
  host: api.cerebras.ai
  clients:
    - python: cerebras-cloud-sdk
      call: from cerebras.cloud.sdk import Cerebras; Cerebras().chat.completions.create(**chat)
    - node: "@cerebras/cerebras_cloud_sdk"
      call: import Cerebras from "@cerebras/cerebras_cloud_sdk"; await new Cerebras().chat.completions.create(chat)

cohere:
  host: api.cohere.com
  answer: '{"id": "c", "finish_reason": "COMPLETE", "message": {"role": "assistant"}}'
  clients:
    - python: cohere
      call: import cohere; cohere.ClientV2().chat(**chat)
    - node: cohere-ai
      call: import { CohereClientV2 } from "cohere-ai"; await new CohereClientV2({}).chat(chat)

dashscope:
  host: dashscope.aliyuncs.com
  answer: '{"output": {"text": "hi"}}'
  clients:
    - python: dashscope
      call: import dashscope; dashscope.Generation.call(**chat)
    - python: dashscope
      call: |
        import asyncio, dashscope; asyncio.run(dashscope.AioGeneration.call(**chat))
    - node: openai
      call: 'import OpenAI from "openai"; await new OpenAI({ apiKey: key, baseURL: "https://dashscope.aliyuncs.com/compatible-mode/v1" }).chat.completions.create(chat)'

deepgram:
  host: api.deepgram.com
  wants: "Authorization: Token {}"
  answer: '{"request_id": "r"}'
  clients:
    - python: deepgram-sdk
      call: from deepgram import DeepgramClient; DeepgramClient().listen.v1.media.transcribe_url(url="https://a.example/a")
    - node: "@deepgram/sdk"
      call: 'import { DeepgramClient } from "@deepgram/sdk"; await new DeepgramClient().listen.v1.media.transcribeUrl({ url: "https://a.example/a" })'

deepinfra:
  host: api.deepinfra.com
  env: URL=https://api.deepinfra.com/v1/openai
  clients: &compatible
    - python: openai
      call: import openai; openai.OpenAI(api_key=key, base_url=os.environ["URL"]).chat.completions.create(**chat)
    - node: openai
      call: 'import OpenAI from "openai"; await new OpenAI({ apiKey: key, baseURL: process.env.URL }).chat.completions.create(chat)'

deepseek:
  host: api.deepseek.com
  env: URL=https://api.deepseek.com
  clients: *compatible

e2b:
  host: api.e2b.app
  prefix: e2b_
  wants: "X-Api-Key: {}"
  status: 201
  answer: '{"sandboxID": "s", "templateID": "t", "clientID": "c", "envdVersion": "0.5.0", "envdAccessToken": "a"}'
  clients:
    - python: e2b
      call: from e2b import Sandbox; Sandbox.create()
    - node: e2b
      call: import { Sandbox } from "e2b"; await Sandbox.create()

elevenlabs:
  host: api.elevenlabs.io
  wants: "Xi-Api-Key: {}"
  clients:
    - python: elevenlabs
      call: from elevenlabs.client import ElevenLabs; list(ElevenLabs(api_key=key).text_to_speech.convert("v", text="hi"))
    - node: "@elevenlabs/elevenlabs-js"
      call: 'import { ElevenLabsClient } from "@elevenlabs/elevenlabs-js"; await new ElevenLabsClient().textToSpeech.convert("v", { text: "hi" })'

exa:
  host: api.exa.ai
  wants: "X-Api-Key: {}"
  answer: '{"results": []}'
  clients:
    - python: exa-py
      call: from exa_py import Exa; Exa(key).search("hi")
    - node: exa-js
      call: import Exa from "exa-js"; await new Exa().search("hi")

fal:
  host: queue.fal.run
  prefix: "id:"
  wants: "Authorization: Key {}"
  answer: >
    {"request_id": "r", "status": "COMPLETED", "logs": [],
    "response_url": "https://queue.fal.run/r", "status_url": "https://queue.fal.run/r/status", "cancel_url": "https://queue.fal.run/r/cancel"}
  clients:
    - python: fal-client
      call: import fal_client; fal_client.subscribe("acme/m", {})
    - node: "@fal-ai/client"
      call: 'import { fal } from "@fal-ai/client"; await fal.subscribe("acme/m", { input: {} })'

firecrawl:
  host: api.firecrawl.dev
  answer: '{"success": true, "data": {}}'
  clients:
    - python: firecrawl-py
      call: from firecrawl import Firecrawl; Firecrawl(api_key=key).scrape("https://a.example")
    - node: "@mendable/firecrawl-js"
      call: 'import Firecrawl from "@mendable/firecrawl-js"; await new Firecrawl({ apiKey: key }).scrape("https://a.example")'

fireworks:
  host: api.fireworks.ai
  clients:
    - python: fireworks-ai
      call: from fireworks import Fireworks; Fireworks().chat.completions.create(**chat)

gemini:
  host: generativelanguage.googleapis.com
  wants: "X-Goog-Api-Key: {}"
  answer: '{"candidates": []}'
  clients:
    - python: google-genai
      call: from google import genai; client = genai.Client(); client.models.generate_content(model="m", contents="hi")
    - python: google-api-python-client
      proxy: true
      call: |
        from googleapiclient.http import HttpRequest, build_http
        HttpRequest(build_http(), print, "https://generativelanguage.googleapis.com/v1beta/models?key=" + key).execute()
    - node: "@google/genai"
      call: 'import { GoogleGenAI } from "@google/genai"; await new GoogleGenAI({}).models.generateContent({ model: "m", contents: "hi" })'

github:
  host: api.github.com
  answer: '{"login": "ann"}'
  clients:
    - python: PyGithub
      call: import github; github.Github(auth=github.Auth.Token(key)).get_user().login
    - node: "@octokit/rest"
      call: 'import { Octokit } from "@octokit/rest"; await new Octokit({ auth: key }).users.getAuthenticated()'

gitlab:
  host: gitlab.com
  wants: "Private-Token: {}"
  answer: '{"id": 1}'
  clients:
    - python: python-gitlab
      call: import gitlab; gitlab.Gitlab(private_token=key).projects.get("acme/shop")
    - node: "@gitbeaker/rest"
      call: 'import { Gitlab } from "@gitbeaker/rest"; await new Gitlab({ token: key }).Projects.show("acme/shop")'

groq:
  host: api.groq.com
  clients:
    - python: groq
      call: import groq; groq.Groq().chat.completions.create(**chat)
    - node: groq-sdk
      call: import Groq from "groq-sdk"; await new Groq().chat.completions.create(chat)

huggingface:
  host: router.huggingface.co
  prefix: hf_
  clients:
    - python: huggingface-hub
      call: from huggingface_hub import InferenceClient; InferenceClient(api_key=key).chat.completions.create(**chat)
    - node: "@huggingface/inference"
      call: import { InferenceClient } from "@huggingface/inference"; await new InferenceClient(key).chatCompletion(chat)

jina:
  host: r.jina.ai
  clients:
    - python: requests
      call: 'import requests; requests.get("https://r.jina.ai/https://a.example/page", headers={"Authorization": "Bearer " + key}).raise_for_status()'

langfuse:
  host: cloud.langfuse.com
  wants: Basic pk-lf-1:{}
  env: LANGFUSE_PUBLIC_KEY=pk-lf-1
  answer: '{"name": "p", "version": 1, "type": "text", "prompt": "hello", "config": {}, "labels": [], "tags": []}'
  clients:
    - python: langfuse
      call: import langfuse; client = langfuse.get_client(); client.start_observation(name="hi").end(); client.flush()
    - node: "@langfuse/client"
      call: import { LangfuseClient } from "@langfuse/client"; await new LangfuseClient().prompt.get("p")

langsmith:
  host: api.smith.langchain.com
  wants: "X-Api-Key: {}"
  env: LANGSMITH_TRACING=true
  answer: "{}"
  clients:
    - python: langsmith
      call: import langsmith; client = langsmith.Client(); client.create_run("hi", {}, "llm"); client.flush()
    - node: langsmith
      call: 'import { Client } from "langsmith"; await new Client().createRun({ name: "hi", inputs: {}, run_type: "llm" })'

linear:
  host: api.linear.app
  wants: "Authorization: {}"
  answer: '{"data": {"issues": {"nodes": [], "pageInfo": {}}}}'
  clients:
    - node: "@linear/sdk"
      call: 'import { LinearClient } from "@linear/sdk"; await new LinearClient({ apiKey: key }).issues()'

minimax:
  host: api.minimax.io
  env: URL=https://api.minimax.io/v1
  clients: *compatible

mistral:
  host: api.mistral.ai
  clients:
    - python: mistralai
      call: from mistralai.client import Mistral; client = Mistral(api_key=key); client.chat.complete(**chat)
    - node: "@mistralai/mistralai"
      call: 'import { Mistral } from "@mistralai/mistralai"; await new Mistral({ apiKey: key }).chat.complete(chat)'

moonshot:
  host: api.moonshot.cn
  env: URL=https://api.moonshot.cn/v1
  clients: *compatible

notion:
  host: api.notion.com
  answer: '{"results": []}'
  clients:
    - python: notion-client
      call: import notion_client; notion_client.Client(auth=key).search()
    - node: "@notionhq/client"
      call: 'import { Client } from "@notionhq/client"; await new Client({ auth: key }).search({})'

novita:
  host: api.novita.ai
  env: URL=https://api.novita.ai/openai
  clients: *compatible

nvidia:
  host: integrate.api.nvidia.com
  answer: '{"data": [{"id": "meta/llama-3.1-8b-instruct"}], "choices": [{"message": {"role": "assistant", "content": "hello"}}]}'
  clients:
    - python: langchain-nvidia-ai-endpoints
      call: from langchain_nvidia_ai_endpoints import ChatNVIDIA; ChatNVIDIA(model="meta/llama-3.1-8b-instruct").invoke("hi")
    - python: langchain-nvidia-ai-endpoints (async)
      call: import asyncio; from langchain_nvidia_ai_endpoints import ChatNVIDIA; asyncio.run(ChatNVIDIA(model="meta/llama-3.1-8b-instruct").ainvoke("hi"))
    - node: openai
      call: 'import OpenAI from "openai"; await new OpenAI({ apiKey: key, baseURL: "https://integrate.api.nvidia.com/v1" }).chat.completions.create(chat)'

openai:
  host: api.openai.com
  clients:
    - python: openai
      call: import openai; openai.OpenAI().chat.completions.create(**chat)
    - node: openai
      call: import OpenAI from "openai"; await new OpenAI().chat.completions.create(chat)
    - python: openai
      host: eu.api.openai.com
      proxy: true
      call: import openai; openai.OpenAI(data_residency="eu").chat.completions.create(**chat)

openrouter:
  host: openrouter.ai
  clients:
    - python: openrouter
      call: from openrouter import OpenRouter; client = OpenRouter(api_key=key); client.chat.send(**chat)
    - python: openrouter
      host: eu.openrouter.ai
      call: from openrouter import OpenRouter; client = OpenRouter(api_key=key, server_url="https://eu.openrouter.ai/api/v1"); client.chat.send(**chat)
    - node: "@openrouter/sdk"
      call: 'import { OpenRouter } from "@openrouter/sdk"; await new OpenRouter({ apiKey: key }).chat.send({ chatRequest: chat })'

openweathermap:
  host: api.openweathermap.org
  wants: appid={}
  answer: '{"cod": "200", "count": 0, "list": []}'
  clients:
    - python: pyowm
      call: import pyowm; pyowm.OWM(key).weather_manager().weather_at_places("Oslo", "like")
    - python: aiohttp
      call: |
        import asyncio, aiohttp
        async def main():
            async with aiohttp.ClientSession() as session:
                await session.get("https://api.openweathermap.org/data/2.5/find?appid=" + key)
        asyncio.run(main())
    - python: httpx
      call: import httpx; httpx.Client(transport=httpx.HTTPTransport()).get("https://api.openweathermap.org/data/2.5/find?appid=" + key)
    - node: https
      call: 'import https from "node:https"; https.get("https://api.openweathermap.org/data/2.5/find?appid=" + key, { agent: new https.Agent() }, (r) => r.resume())'

perplexity:
  host: api.perplexity.ai
  clients:
    - python: perplexityai
      call: from perplexity import Perplexity; Perplexity().chat.completions.create(**chat)
    - node: "@perplexity-ai/perplexity_ai"
      call: import Perplexity from "@perplexity-ai/perplexity_ai"; await new Perplexity().chat.completions.create(chat)

postmark:
  host: api.postmarkapp.com
  wants: "X-Postmark-Server-Token: {}"
  clients:
    - python: postmarker
      call: from postmarker.core import PostmarkClient; PostmarkClient(server_token=key).emails.send(From="a@a.test", To="b@a.test", TextBody="hi")
    - node: postmark
      call: 'import postmark from "postmark"; await new postmark.ServerClient(key).sendEmail({ From: "a@a.test", To: "b@a.test", TextBody: "hi" })'

replicate:
  host: api.replicate.com
  answer: '{"id": "p", "model": "acme/m", "version": "v", "status": "succeeded", "output": "hello"}'
  clients:
    - python: replicate
      call: import replicate; replicate.run("acme/m", input={})
    - node: replicate
      call: 'import Replicate from "replicate"; await new Replicate().run("acme/m", { input: {} })'

resend:
  host: api.resend.com
  answer: '{"id": "e"}'
  clients:
    - python: resend
      call: 'import resend; resend.Emails.send({"to": "ann@a.example", "text": "hi"})'
    - node: resend
      call: 'import { Resend } from "resend"; await new Resend().emails.send({ to: "ann@a.example", text: "hi" })'

sendgrid:
  host: api.sendgrid.com
  prefix: SG.
  clients:
    - python: sendgrid
      call: import sendgrid; sendgrid.SendGridAPIClient(key).send(sendgrid.Mail("ann@a.example", "bob@a.example", "hi", "hi"))
    - node: "@sendgrid/mail"
      call: 'import mail from "@sendgrid/mail"; mail.setApiKey(key); await mail.send({ from: "ann@a.example", to: "bob@a.example", text: "hi" })'

serpapi:
  host: serpapi.com
  wants: api_key={}
  clients:
    - python: serpapi
      call: import serpapi; serpapi.Client(api_key=key).search(q="hi")
    - node: serpapi
      call: 'import { getJson } from "serpapi"; await getJson({ engine: "google", q: "hi", api_key: key })'

serper:
  host: google.serper.dev
  wants: "X-Api-Key: {}"
  clients:
    - python: requests
      call: 'import requests; requests.post("https://google.serper.dev/search", json={"q": "hi"}, headers={"X-API-KEY": key})'

slack:
  host: slack.com
  prefix: xoxb-
  answer: '{"ok": true, "user_id": "u", "bot_id": "b", "file_id": "f", "upload_url": "https://files.slack.com/upload/v1/f"}'
  clients:
    - python: slack-sdk
      call: import slack_sdk; slack_sdk.WebClient(key).chat_postMessage(channel="c", text="hi")
    - python: slack-bolt
      call: |
        import slack_bolt
        app, bots = slack_bolt.App(signing_secret="s", process_before_response=True), []
        app.event("message")(lambda context, say: say("hi") and bots.append(context.bot_user_id))
        for user in ("ann", "u"):  # Bolt ignores the bot's own message only if the token starts with xoxb-
            event = {"type": "message", "user": user, "channel": "c", "text": "hi"}
            app.dispatch(slack_bolt.BoltRequest(mode="socket_mode", body={"type": "event_callback", "event": event}))
        assert bots == ["u"], bots
    - node: "@slack/web-api"
      host: files.slack.com
      call: |
        import { WebClient } from "@slack/web-api";
        await new WebClient(key, { retryConfig: { retries: 0 } }).filesUploadV2({ content: "hi", filename: "a.txt" });
    - node: "@slack/bolt"
      call: |
        import { App } from "@slack/bolt";
        const app = new App({ token: key, signingSecret: "s", clientOptions: { retryConfig: { retries: 0 } } });
        await app.client.chat.postMessage({ token: key, channel: "c", text: "hi" });

stripe:
  host: api.stripe.com
  answer: '{"object": "customer", "id": "c"}'
  clients:
    - python: stripe
      call: |
        import stripe
        stripe.enable_telemetry = False
        stripe.StripeClient(key).v1.customers.create()
    - node: stripe
      call: 'import Stripe from "stripe"; await new Stripe(key, { telemetry: false }).customers.create()'

tavily:
  host: api.tavily.com
  answer: '{"results": [], "images": []}'
  clients:
    - python: tavily-python
      call: import tavily; tavily.TavilyClient().search("hi")
    - python: langchain-tavily (async)
      call: import asyncio, langchain_tavily; asyncio.run(langchain_tavily.TavilySearch().ainvoke("hi"))
    - node: "@tavily/core"
      call: import { tavily } from "@tavily/core"; await tavily().search("hi")

telegram:
  host: api.telegram.org
  prefix: "1234567890:AA"
  wants: /bot{}/
  answer: '{"ok": true, "result": {"message_id": 1, "date": 1, "chat": {"id": 1, "type": "private"}}}'
  clients:
    - python: python-telegram-bot
      call: import asyncio, telegram; asyncio.run(telegram.Bot(key).send_message(1, "hi"))
    - python: pyTelegramBotAPI
      call: import telebot; telebot.TeleBot(key).send_message(1, "hi")
    - python: pyTelegramBotAPI (async)
      call: import asyncio; from telebot.async_telebot import AsyncTeleBot; asyncio.run(AsyncTeleBot(key).send_message(1, "hi"))
    - python: aiogram
      call: import asyncio, aiogram; asyncio.run(aiogram.Bot(key).send_message(1, "hi"))
    - node: grammy
      call: import { Bot } from "grammy"; await new Bot(key).api.sendMessage(1, "hi")
    - node: telegraf
      call: import { Telegraf } from "telegraf"; await new Telegraf(key).telegram.sendMessage(1, "hi")

together:
  host: api-inference.together.ai
  clients:
    - python: together
      call: import together; together.Together().chat.completions.create(**chat)
    - node: together-ai
      host: api.together.ai
      call: import Together from "together-ai"; await new Together().chat.completions.create(chat)

vercel-ai-gateway:
  host: ai-gateway.vercel.sh
  answer: '{"content": []}'
  clients:
    - node: "@ai-sdk/gateway"
      call: 'import { gateway } from "@ai-sdk/gateway"; await gateway("acme/m").doGenerate({ prompt: [] })'

volcengine:
  host: ark.cn-beijing.volces.com
  clients:
    - python: volcengine-python-sdk
      call: from volcenginesdkarkruntime import Ark; Ark().chat.completions.create(**chat)
    - node: openai
      call: 'import OpenAI from "openai"; await new OpenAI({ apiKey: key, baseURL: "https://ark.cn-beijing.volces.com/api/v3" }).chat.completions.create(chat)'

voyage:
  host: api.voyageai.com
  prefix: al-
  answer: '{"data": [], "usage": {"total_tokens": 1}}'
  clients:
    - python: voyageai
      host: ai.mongodb.com
      call: import voyageai; voyageai.Client().embed(["hi"], model="m")
    - python: voyageai (async)
      host: ai.mongodb.com
      call: |
        import asyncio, voyageai
        asyncio.run(voyageai.AsyncClient().embed(["hi"], model="m"))
    - node: voyageai
      call: 'import { VoyageAIClient } from "voyageai"; await new VoyageAIClient({ apiKey: key }).embed({ input: "hi", model: "m" })'

xai:
  host: api.x.ai
  clients:
    - python: xai-sdk
      call: import xai_sdk; xai_sdk.Client().chat.create("m", messages=[xai_sdk.chat.user("hi")]).sample()
    - python: openai
      call: import openai; openai.OpenAI(api_key=key, base_url="https://api.x.ai/v1").chat.completions.create(**chat)

zai:
  host: api.z.ai
  clients:
    - python: zai-sdk
      call: import zai; client = zai.ZaiClient(); client.chat.completions.create(**chat)
    - python: zai-sdk
      host: open.bigmodel.cn
      call: import zai; client = zai.ZhipuAiClient(); client.chat.completions.create(**chat)
    - node: openai
      call: 'import OpenAI from "openai"; await new OpenAI({ apiKey: key, baseURL: "https://api.z.ai/api/paas/v4" }).chat.completions.create(chat)'
