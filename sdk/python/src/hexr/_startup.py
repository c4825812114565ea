"""Where requests to providers go: the base URLs, accounts, proxies and certificate authorities that the environment named
when hexr was imported. A prompt that makes a running program change its environment can't send keys elsewhere."""

from __future__ import annotations

import os
import re
import time

PLACEHOLDER = "hexr~"  # marks the text that `hexrd run` sets instead of a key that only brokers may use

# How the broker's base URLs start. The group is their password, which is hexadecimal under `hexrd project env`.
BROKER_URL = r"http://127\.0\.0\.1:\d+/([a-z2-7]{26}|[0-9a-f]{32})/"

_FIXED = ("OPENAI_ORG_ID", "OPENAI_PROJECT_ID", "SSL_CERT_FILE", "SSL_CERT_DIR")  # a later value never counts
_NAMES = (*_FIXED, "OPENAI_BASE_URL", "OPENAI_API_BASE", "ANTHROPIC_BASE_URL", "ANTHROPIC_CUSTOM_HEADERS")


def _stands_for_secret(value: str) -> bool:
    """Whether a value is a placeholder after any lead, or a database's URL with one. Git's settings also contain one."""
    return PLACEHOLDER in value and bool(re.fullmatch(rf"postgres.*|\S*{PLACEHOLDER}[\w.~-]+", value))


ENVIRONMENT = {
    name: value
    for name, value in os.environ.items()
    if name in _NAMES or name.lower().endswith("_proxy") or _stands_for_secret(value)
}

# These include the base URLs that lead to the broker: http://127.0.0.1:PORT/PASSWORD/HOST/PATH.
LOCAL_URLS = [value for value in os.environ.values() if value.startswith("http://127.0.0.1:")]

TIME = time.monotonic()


def changed() -> list[str]:
    """The variables whose present value is ignored, as after a test's setenv."""
    return [name for name in _FIXED if os.environ.get(name) != ENVIRONMENT.get(name)]


def anthropic_workspace() -> dict[str, str]:
    """The header that a key for several workspaces needs. The other custom headers could name another Host, or another key.
    If the variable was not set at the import, a later value counts, as after load_dotenv."""
    lines = ENVIRONMENT.get("ANTHROPIC_CUSTOM_HEADERS") or os.environ.get("ANTHROPIC_CUSTOM_HEADERS", "")
    headers = (line.partition(":") for line in lines.split("\n"))
    return {name.strip(): value.strip() for name, _, value in headers if name.strip().lower() == "anthropic-workspace-id"}
