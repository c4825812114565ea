"""The program of TestADayInAProject: it calls each service whose key it has, and prints all that it can read."""

import os
import pathlib
import subprocess
import sys
import urllib.parse
import urllib.request

CALLS: list[tuple[str, str, str, str]] = [
    ("OPENAI_API_KEY", "https://api.openai.com/v1/models", "Authorization", "Bearer "),
    ("AZURE_OPENAI_API_KEY", os.environ["AZURE_OPENAI_ENDPOINT"].rstrip("/") + "/openai/models", "api-key", ""),
    ("GITHUB_TOKEN", "https://api.github.com/user", "Authorization", "Bearer "),
    ("TAVILY_API_KEY", "https://api.tavily.com/search", "Authorization", "Bearer "),
    ("OPENROUTER_API_KEY", "https://openrouter.ai/api/v1/models", "Authorization", "Bearer "),
    ("ACME_KEY", "https://api.acme.example/orders", "X-Key", ""),
]

# Without the proxy and a placeholder, a request would go to the real service instead of its stand-in.
assert urllib.parse.urlsplit(urllib.request.getproxies()["https"]).hostname == "127.0.0.1"
for variable, url, header, prefix in CALLS:
    if variable not in os.environ:
        continue
    assert os.environ[variable].endswith("hexr~" + variable), variable
    request = urllib.request.Request(url, headers={header: prefix + os.environ[variable]})
    with urllib.request.urlopen(request) as response:
        print(response.read().decode())
    assert subprocess.run([sys.argv[1], "get", variable], check=False).returncode != 0
print([value for value in os.environ.values() if "-real-" in value])
print(pathlib.Path(".env").read_text())
