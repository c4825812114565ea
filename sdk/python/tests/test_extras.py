"""An error for a missing library recommends the packages of the matching extra."""

from __future__ import annotations

import shlex
import sys
import tomllib
from collections.abc import Callable
from functools import partial
from pathlib import Path

import pytest

from hexr import InvalidRequestError, VaultClient, hexr_llm, hexr_tool

from .conftest import REPOSITORY

ask = partial(hexr_llm, model="m", prompt="p", secret="K", base_url="http://127.0.0.1:9")


@pytest.mark.parametrize(
    ("extra", "module", "use"),
    [
        *[(name, name, partial(ask, provider=name)) for name in ("openai", "anthropic")],
        ("aws", "boto3", partial(hexr_tool, "aws")),
        ("gcp", "google.auth", partial(hexr_tool, "gcp")),
        ("azure", "azure.identity", partial(hexr_tool, "azure")),
        ("otel", "opentelemetry", partial(hexr_llm, object())),
    ],
)
def test_the_command_installs_the_extra(
    vault: VaultClient, monkeypatch: pytest.MonkeyPatch, extra: str, module: str, use: Callable[[], object]
) -> None:
    vault.put("K", "v")
    monkeypatch.setitem(sys.modules, module, None)
    monkeypatch.delitem(sys.modules, f"hexr._cloud.{extra}", raising=False)
    with pytest.raises(InvalidRequestError) as missing:
        use()
    project = tomllib.loads((REPOSITORY / "sdk/python/pyproject.toml").read_text())["project"]
    command = str(missing.value).partition(": ")[2]
    assert shlex.split(command) == ["pip", "install", *project["optional-dependencies"][extra]]


@pytest.mark.parametrize("source", ["import its_dependency", "from {module} import its_dependency"])
@pytest.mark.parametrize(
    ("module", "use"),
    [
        ("openai", partial(ask, provider="openai")),
        ("boto3", partial(hexr_tool, "aws")),
        ("opentelemetry", partial(hexr_llm, object())),
    ],
)
def test_a_broken_library_is_not_called_missing(
    vault: VaultClient, monkeypatch: pytest.MonkeyPatch, tmp_path: Path, source: str, module: str, use: Callable[[], object]
) -> None:
    vault.put("K", "v")
    (tmp_path / f"{module}.py").write_text(source.format(module=module))
    monkeypatch.syspath_prepend(tmp_path)
    for name in (module, "hexr._cloud.aws"):
        monkeypatch.delitem(sys.modules, name, raising=False)
    with pytest.raises(InvalidRequestError, match=r"cannot be imported: .*its_dependency"):
        use()
