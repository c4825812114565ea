"""Where requests to providers go: the base URLs, accounts, proxies and certificate authorities that the environment named
when hexr was imported. A prompt that makes a running program change its environment can't send keys elsewhere."""

from __future__ import annotations

import os
import re
import time

PLACEHOLDER = "hexr~"  # marks the text that `hexrd run` sets instead of a key that only brokers may use

_NAMES = ("OPENAI_BASE_URL", "OPENAI_ORG_ID", "OPENAI_PROJECT_ID", "ANTHROPIC_BASE_URL", "SSL_CERT_FILE", "SSL_CERT_DIR")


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
    """The variables that have another value by now, as after a test's setenv."""
    return [name for name in _NAMES if os.environ.get(name) != ENVIRONMENT.get(name)]
