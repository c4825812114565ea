"""The programs of the documentation, as they stand, against three nodes."""

from __future__ import annotations

import hmac
import re
import sys
from pathlib import Path

import pytest

from hexr.testing import DevCluster

from .fakes import provider

EXAMPLES = Path(__file__).resolve().parent.parent / "examples"
DOCS = Path(__file__).resolve().parents[3] / "docs" / "python.md"

RUN = "import runpy, sys; runpy.run_path(sys.argv[1])['main']()"
FRAGMENT = "import sys; from hexr.vault import VaultClient; exec(open(sys.argv[1]).read(), {'vault': VaultClient()})"
GET = "import sys; from hexr.vault import VaultClient; print(VaultClient().get(sys.argv[1]))"


def python(cluster: DevCluster, identity: str, code: str, *args: str, **env: str) -> str:
    done = cluster.run(identity, sys.executable, "-W", "error", "-c", code, *args, env=env)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_store_and_get(cluster: DevCluster) -> None:
    told = python(cluster, "acme/helpdesk", RUN, str(EXAMPLES / "store_and_get.py"))
    assert re.fullmatch(r"version \d+ is current\n", told)
    assert re.fullmatch(r"[0-9a-f]{64}\n", python(cluster, "acme/helpdesk", GET, "CRM_SIGNING_KEY"))


def test_batch(cluster: DevCluster) -> None:
    put = "from hexr import vault; vault.put('CRM_SIGNING_KEY', 'first'); vault.put('SHOP_SIGNING_KEY', 'second')"
    python(cluster, "acme/helpdesk", put)
    told = python(cluster, "acme/helpdesk", RUN, str(EXAMPLES / "batch.py"))
    crm, shop = (hmac.digest(key, b"ticket 4711 closed", "sha256").hex() for key in (b"first", b"second"))
    assert told == f"signature for crm: {crm}\nsignature for shop: {shop}\n"


@pytest.mark.long
def test_scopes(cluster: DevCluster) -> None:
    python(cluster, "acme/helpdesk", FRAGMENT, str(EXAMPLES / "scopes.py"))
    assert python(cluster, "acme/helpdesk/refunds", GET, "PAYMENTS_TOKEN") == "example-payments\n"
    assert python(cluster, "acme/helpdesk/triage", GET, "TICKETS_TOKEN") == "example-tickets\n"
    denied = cluster.run("acme/helpdesk/triage", sys.executable, "-c", GET, "PAYMENTS_TOKEN")
    assert denied.returncode == 1
    assert "AccessDeniedError" in denied.stderr
    scope = "import sys; from hexr.vault import get_secret; print(get_secret(sys.argv[1]).scope)"
    assert python(cluster, "acme/helpdesk/triage", scope, "TICKETS_TOKEN") == "spiffe://hexr.cloud/agent/acme/helpdesk/*\n"
    own = python(cluster, "acme/helpdesk/refunds", scope, "PAYMENTS_TOKEN")
    assert own == "spiffe://hexr.cloud/agent/acme/helpdesk/refunds\n"


@pytest.mark.long
def test_smart_agent(cluster: DevCluster) -> None:
    with provider() as server:
        told = python(cluster, "acme/helpdesk", RUN, str(EXAMPLES / "smart_agent.py"), OPENAI_BASE_URL=f"{server.url}/v1")
    assert told == "All is well.\n"
    (request,) = server.requests
    assert request.headers["authorization"] == "Bearer example-openai"
    prompt = "Which team should handle this ticket? I was charged twice for one order."
    assert request.body["messages"] == [{"role": "user", "content": prompt}]


def test_another_identity_is_refused(cluster: DevCluster) -> None:
    done = cluster.run("acme/other", sys.executable, "-c", RUN, str(EXAMPLES / "store_and_get.py"))
    assert done.returncode == 1
    assert "IdentityError: this process is not the agent that it declares" in done.stderr


@pytest.mark.parametrize("name", ["store_and_get", "batch", "scopes", "smart_agent"])
def test_docs_show_the_examples(name: str) -> None:
    blocks = re.findall(r"^```python\n(.*?)^```$", DOCS.read_text(), re.DOTALL | re.MULTILINE)
    assert (EXAMPLES / f"{name}.py").read_text() in blocks
