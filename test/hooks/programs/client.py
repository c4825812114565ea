"""Calls the service with the client that its argument names. Each ignores HTTPS_PROXY, and trusts only the service's CA."""

import os
import sys
from typing import Any

HOST = os.environ.get("SERVICE", "api.github.com")
URL = f"https://{HOST}/user"


def headers() -> dict[str, str]:
    return {"Authorization": "Bearer " + (os.environ.get("ACME_KEY") or os.environ["GITHUB_TOKEN"])}


def pinned() -> Any:
    import ssl

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations("pinned.pem")
    return context


def stdlib() -> str:
    from http.client import HTTPSConnection

    connection = HTTPSConnection(HOST, context=pinned())
    connection.request("GET", "/user", headers=headers())
    return connection.getresponse().read().decode()


def urllib3() -> str:
    from urllib3 import PoolManager

    return PoolManager(ca_certs="pinned.pem").request("GET", URL, headers=headers()).data.decode()


def gevent() -> str:
    from gevent import monkey, spawn

    monkey.patch_all()
    return "".join({call.get() for call in [spawn(urllib3) for _ in range(4)]})


def httpx() -> str:
    from httpx import Client, HTTPTransport

    return Client(transport=HTTPTransport(verify=pinned(), http2=True)).get(URL, headers=headers()).text


def async_httpx() -> str:
    from asyncio import run

    from httpx import AsyncClient

    return run(AsyncClient(trust_env=False, verify=pinned()).get(URL, headers=headers())).text


def truststore() -> str:
    __import__("truststore").inject_into_ssl()
    return "".join({stdlib(), async_httpx(), aiohttp()})


def aiohttp(loop: str = "asyncio", resolver: str = "ThreadedResolver") -> str:
    import aiohttp

    async def call() -> str:
        connector = aiohttp.TCPConnector(ssl=pinned(), resolver=getattr(aiohttp, resolver)())
        async with aiohttp.ClientSession(connector=connector) as session, session.get(URL, headers=headers()) as response:
            return await response.text()

    return __import__(loop).run(call())


def aiodns() -> str:
    return aiohttp(resolver="AsyncResolver")


def uvloop() -> str:
    return aiohttp(loop="uvloop")


if __name__ == "__main__":
    print(globals()[sys.argv[1]]())
