"""Where requests to providers go: the base URLs, accounts, proxies and certificate authorities that the environment named
when hexr was imported. A prompt that makes a running program change its environment can't send keys elsewhere."""

from __future__ import annotations

import os

PLACEHOLDER = "hexr~"  # how the text begins that `hexrd run` sets in place of a key that only brokers may use

_NAMES = ("OPENAI_BASE_URL", "OPENAI_ORG_ID", "OPENAI_PROJECT_ID", "ANTHROPIC_BASE_URL", "SSL_CERT_FILE", "SSL_CERT_DIR")

ENVIRONMENT = {
    name: value
    for name, value in os.environ.items()
    if name in _NAMES or name.lower().endswith("_proxy") or value.startswith(PLACEHOLDER)
}


def placeholder(path: str) -> str:
    """What a client sends in place of that secret, if `hexrd run` gave the program a placeholder for it; or empty."""
    text = PLACEHOLDER + path.replace("/", "~")
    return text if text in ENVIRONMENT.values() else ""


def changed() -> list[str]:
    """The variables that have another value by now, as after a test's setenv."""
    return [name for name in _NAMES if os.environ.get(name) != ENVIRONMENT.get(name)]
