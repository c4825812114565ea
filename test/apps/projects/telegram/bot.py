"""aiogram checks the token's format, puts it in the path, ignores HTTPS_PROXY and trusts only certifi's roots."""

import asyncio
import os
from pathlib import Path

from aiogram import Bot, Dispatcher
from aiogram.types import Message
from anthropic import AsyncAnthropic
from dotenv import load_dotenv

load_dotenv()
dispatcher = Dispatcher()
claude = AsyncAnthropic()


@dispatcher.message()
async def answer(message: Message) -> None:
    messages = [{"role": "user", "content": message.text}]
    reply = await claude.messages.create(model=os.environ["MODEL"], max_tokens=100, messages=messages)
    await message.answer(reply.content[0].text)
    await asyncio.to_thread(Path("sent.txt").write_text, reply.content[0].text)


dispatcher.run_polling(Bot(os.environ["TELEGRAM_BOT_TOKEN"]))
