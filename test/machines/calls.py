"""Calls four services, and prints each key's variable, its value, and the status of the answer."""

import os
from urllib.request import Request, urlopen

URLS = {
    "OPENAI_API_KEY": "https://api.openai.com/v1/models",
    "GITHUB_TOKEN": "https://api.github.com/user",
    "STRIPE_API_KEY": "https://api.stripe.com/v1/balance",
    "TAVILY_API_KEY": "https://api.tavily.com/usage",
}

for name, url in URLS.items():
    with urlopen(Request(url, headers={"Authorization": f"Bearer {os.environ[name]}"})) as response:
        print(name, os.environ[name], response.status)
