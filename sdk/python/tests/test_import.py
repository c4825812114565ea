"""Importing the SDK and getting a first secret stay cheap."""

import subprocess
import sys
import typing

import pytest

from hexr import vault

from .test_certificate_files import write

FIRST_GET = """
import sys
from hexr import VaultClient, hexr_agent

tenant, name = sys.argv[1].split("/")
print(hexr_agent(name, tenant)(lambda: VaultClient().get("K"))(), *sys.modules)
"""


def output(program, *args):
    return subprocess.check_output([sys.executable, "-c", program, *args], text=True).split()


def test_the_import_loads_no_network_library():
    program = "import sys, hexr.vault; print(*{'httpcore', 'h11', 'h2', 'ssl', 'asyncio'} & set(sys.modules))"
    assert output(program) == []


@pytest.mark.parametrize(("identity", "libraries"), [("socket", {"h11", "h2", "hpack", "hyperframe"}), ("files", {"h11"})])
def test_a_first_get_loads_only_what_it_needs(vault, cluster, agent, tmp_path, monkeypatch, identity, libraries):
    vault.put("K", "v")
    if identity == "files":
        write(tmp_path, cluster, agent)
        monkeypatch.delenv("SPIFFE_ENDPOINT_SOCKET")
        for name in ("CERT", "KEY", "CA"):
            monkeypatch.setenv(f"HEXR_{name}_FILE", str(tmp_path / name))
    value, *modules = output(FIRST_GET, agent)
    loaded = {name.partition(".")[0] for name in modules} - set(output("import sys; print(*sys.modules)"))
    assert value == "v"
    loaded.discard("_missing_stdlib_info")  # part of Python 3.15, which does not list it
    assert loaded - sys.stdlib_module_names == {"hexr", *libraries}
    assert not loaded & {"asyncio", "http", "subprocess"}


def test_a_tracer_provider_in_the_environment_is_loaded(monkeypatch):
    monkeypatch.setenv("OTEL_PYTHON_TRACER_PROVIDER", "sdk_tracer_provider")
    assert output("from hexr import _telemetry; print(_telemetry.start('span', {}).is_recording())") == ["True"]


def test_annotations_resolve():
    assert typing.get_type_hints(vault.watch)["return"] is vault.Watch
