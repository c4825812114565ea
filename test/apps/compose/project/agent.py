import asyncio
import os
from http.server import BaseHTTPRequestHandler, HTTPServer

import aiohttp
import asyncpg
import openai
import requests


async def look_up() -> str:
    async with aiohttp.ClientSession(headers={"Authorization": "Bearer " + os.environ["TAVILY_API_KEY"]}) as session:
        more = await (await session.post("https://api.tavily.com/search")).text()  # aiohttp ignores HTTPS_PROXY
    database = await asyncpg.connect(os.environ["DATABASE_URL"])
    row = await database.fetchval("select 'fact-' || current_database()")
    await database.close()
    return f"{more} {row}"


def answer() -> str:
    requests.get("http://notes.internal:8001").raise_for_status()
    page = requests.get("https://news.example.com/tides").text
    search = requests.post("https://google.serper.dev/search", headers={"X-API-KEY": os.environ["SERPER_API_KEY"]}).text
    prompt = f"{page} {search} {asyncio.run(look_up())}"
    reply = openai.chat.completions.create(model=os.environ["MODEL"], messages=[{"role": "user", "content": prompt}])
    return str(reply.choices[0].message.content)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        text = answer()
        self.send_response(200)
        self.end_headers()
        self.wfile.write(text.encode())


HTTPServer(("", 8000), Handler).serve_forever()
