"""An agent that calls its model until it is refused."""

import os
from urllib.error import HTTPError
from urllib.request import Request, urlopen

request = Request(
    os.environ["OPENAI_BASE_URL"] + "/chat", b"{}", {"Authorization": "Bearer " + os.environ["OPENAI_API_KEY"]}
)
answers = 0
try:
    while True:
        with urlopen(request) as response:
            assert b"brokered" in response.read()
        answers += 1
except HTTPError as refusal:
    print(answers, refusal.code, refusal.read().decode())
