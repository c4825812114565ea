"""A CI job's program. It calls the services with their real clients, and then waits until its input ends."""

import sys

from datadog_api_client import ApiClient, Configuration
from datadog_api_client.v1.api.monitors_api import MonitorsApi
from openai import OpenAI

answer = OpenAI(max_retries=0).chat.completions.create(model="any", messages=[{"role": "user", "content": "hi"}])
print("openai:", answer.choices[0].message.content)
with ApiClient(Configuration()) as datadog:
    print("datadog:", MonitorsApi(datadog).list_monitors()[0].name)
print("done", flush=True)
sys.stdin.read()
