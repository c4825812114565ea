import os

import requests
from dotenv import load_dotenv
from fastapi import FastAPI
from openai import OpenAI

load_dotenv()
app = FastAPI()


@app.get("/summary")
def summary(url: str) -> str | None:
    messages = [{"role": "user", "content": requests.get(url, timeout=60).text}]
    return OpenAI().chat.completions.create(model=os.environ["MODEL"], messages=messages).choices[0].message.content
