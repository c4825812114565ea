"""An error for a missing library recommends the packages of the matching extra."""

from __future__ import annotations

import shlex
import sys
import tomllib
from collections.abc import Callable
from functools import partial

import pytest

from hexr import InvalidRequestError, VaultClient, hexr_llm, hexr_tool

from .conftest import REPOSITORY

ask = partial(hexr_llm, model="m", prompt="p", secret="K", base_url="http://127.0.0.1:9")


@pytest.mark.parametrize(
    ("extra", "module", "use"),
    [
        *[(name, name, partial(ask, provider=name)) for name in ("openai", "anthropic")],
        *[(name, f"hexr._cloud.{name}", partial(hexr_tool, name)) for name in ("aws", "gcp", "azure")],
        ("otel", "opentelemetry", partial(hexr_llm, object())),
    ],
)
def test_the_command_installs_the_extra(
    vault: VaultClient, monkeypatch: pytest.MonkeyPatch, extra: str, module: str, use: Callable[[], object]
) -> None:
    vault.put("K", "v")
    monkeypatch.setitem(sys.modules, module, None)
    with pytest.raises(InvalidRequestError) as missing:
        use()
    project = tomllib.loads((REPOSITORY / "sdk/python/pyproject.toml").read_text())["project"]
    command = str(missing.value).partition(": ")[2]
    assert shlex.split(command) == ["pip", "install", *project["optional-dependencies"][extra]]
