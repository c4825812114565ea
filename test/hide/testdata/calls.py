"""Makes a call with each client that the arguments name. The variables have names that no preset knows."""

import asyncio
import os
import sys
import traceback


def langsmith(key: str) -> None:
    from langsmith import Client

    list(Client(api_key=key, auto_batch_tracing=False).list_projects())


def langfuse(key: str) -> None:
    from langfuse import Langfuse

    Langfuse(public_key=os.environ["TRACES_PUBLIC_KEY"], secret_key=key).api.projects.get()


def e2b(key: str) -> None:
    from e2b import Sandbox

    Sandbox.list(api_key=key).next_items()


def twilio(key: str) -> None:
    from twilio.rest import Client

    Client(os.environ["SMS_ACCOUNT_SID"], key).messages.create(to="+15550100", from_="+15550101", body="hello")


def pyowm(key: str) -> None:
    from pyowm import OWM

    OWM(key).geocoding_manager().geocode("London")


def googlemaps(key: str) -> None:
    from googlemaps import Client

    Client(key).geocode("London")


def supabase(key: str) -> None:
    from supabase import create_client

    create_client("https://shop.supabase.co", key).table("orders").select("*").execute()


async def telegram(key: str) -> None:
    from telegram import Bot

    async with Bot(key) as bot:
        await (await bot.get_file("1")).download_as_bytearray()


def sentry(key: str) -> None:
    import sentry_sdk

    with sentry_sdk.Client(key, default_integrations=False) as client:
        client.capture_event({"message": "crashed with " + os.environ["MY_E2B_CREDENTIAL"]})


def pinecone(key: str) -> None:
    from pinecone import Pinecone

    list(Pinecone(api_key=key).list_indexes())


async def discord(key: str) -> None:
    from discord.http import HTTPClient

    client = HTTPClient(asyncio.get_running_loop())
    await client.static_login(key)
    await client.close()


async def gateway(key: str) -> None:
    """A Discord bot logs in with a header, and then repeats its token in a WebSocket message."""
    from discord import Client, Intents
    from discord.gateway import DiscordWebSocket

    async with Client(intents=Intents.none()) as bot:
        await bot.http.static_login(key)
        bot.ws = await DiscordWebSocket.from_client(bot, initial=True)
        await bot.ws.poll_event()  # fails if the service hangs up


def algolia(key: str) -> None:
    from algoliasearch.search.client import SearchClientSync

    SearchClientSync("shop", key).list_indices()


def slack(key: str) -> None:
    from slack_sdk.webhook import WebhookClient

    assert WebhookClient(key).send(text="hello").status_code == 200


def airtable(key: str) -> None:
    from pyairtable import Api

    Api(key).whoami()


def newsapi(key: str) -> None:
    from newsapi import NewsApiClient

    NewsApiClient(key).get_sources()


def mailchimp(key: str) -> None:
    from mailchimp_marketing import Client

    Client({"api_key": key}).ping.get()


def deepl(key: str) -> None:
    from deepl import Translator

    Translator(key).get_usage()


for name in sys.argv[1:]:
    try:
        if call := globals()[name](os.environ[f"MY_{name.upper()}_CREDENTIAL"]):
            asyncio.run(call)
        print(name, "works")
    except Exception:
        traceback.print_exc(limit=-2)
