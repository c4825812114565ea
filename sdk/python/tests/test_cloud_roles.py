"""Cloud roles, as far as they need no SDK of AWS, Google Cloud or Azure. test_tools.py has the rest."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from hexr import AccessDeniedError, InvalidRequestError, VaultClient, hexr_agent, hexr_tool
from hexr._cloud.role import Tokens
from hexr.testing import DevCluster

from .clouds import Clouds, clouds

ROLE = "arn:aws:iam::123456789012:role/reports"
POOL = "projects/1/locations/global/workloadIdentityPools/hexrd/providers/hexrd"
ACCOUNT = "reports@acme.iam.gserviceaccount.com"
ROLES = {
    "cloud/aws": ["--role", ROLE, "--region", "eu-west-1"],
    "cloud/gcp": ["--gcp-provider", POOL, "--project", "acme"],
    "cloud/gcp-account": ["--gcp-provider", POOL, "--project", "acme", "--service-account", ACCOUNT],
    "cloud/azure": ["--azure-tenant", "my-tenant", "--client-id", "my-client"],
    "OPENAI_API_KEY": ["--identity-provider", "idp", "--service-account", "account"],
    "ANTHROPIC_API_KEY": ["--federation-rule", "rule", "--organization", "org", "--service-account", "account"],
}


@pytest.fixture(scope="module")
def server(cluster: DevCluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Clouds]:
    with clouds(cluster.issuer, tmp_path_factory.mktemp("clouds")) as running:
        yield running


def grant(cluster: DevCluster, agent: str, path: str, *flags: str) -> None:
    """A provisioner gives the agent a cloud role."""
    provisioner = f"/hexr/provisioner/{agent.partition('/')[0]}/ann"
    command = [cluster.program, "cloud", "put", path, "--agent", agent, *ROLES[path], *flags]
    done = cluster.run(provisioner, *command)
    assert done.returncode == 0, done.stderr


def test_a_cloud_accepts_the_token(cluster: DevCluster, server: Clouds, vault: VaultClient, agent: str) -> None:
    grant(cluster, agent, "cloud/aws")
    tokens = Tokens(lambda: vault.cloud_token("cloud/aws"))
    assert tokens() == tokens()
    assert server.take(tokens(), ROLE)["agent"] == agent.partition("/")[2]


@pytest.mark.parametrize(("resources", "tool"), [(["gcp_storage"], "aws_s3"), ("aws_s3", "aws")])
def test_resources_limit_a_program(become: Callable[..., str], agent: str, resources: object, tool: str) -> None:
    tenant, _, name = become(agent).partition("/")

    @hexr_agent(name=name, tenant=tenant, resources=resources)
    def main() -> None:
        hexr_tool(tool)

    with pytest.raises(AccessDeniedError, match="resources="):
        main()


def test_wrong_names_and_missing_libraries(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(InvalidRequestError, match="aws_s3, aws_ec2"):
        hexr_tool("s3")
    monkeypatch.delitem(sys.modules, "hexr._cloud.aws", raising=False)
    monkeypatch.setitem(sys.modules, "boto3", None)
    with pytest.raises(InvalidRequestError, match="pip install 'boto3>="):
        hexr_tool("aws_s3")


# Keys that the environment had would be used first.
KEYS = {
    "AWS_ACCESS_KEY_ID": "old",
    "AWS_SECRET_ACCESS_KEY": "old",
    "AWS_PROFILE": "old",
    "AZURE_CLIENT_SECRET": "old",
    "AZURE_TOKEN_CREDENTIALS": "dev",
    "ANTHROPIC_API_KEY": "old",
}


def run(cluster: DevCluster, server: Clouds, agent: str, path: str, *command: str) -> str:
    """What a program prints under `hexrd run --cloud`."""
    env = server.environment | KEYS
    done = cluster.run(agent, cluster.program, "run", "--cloud", path, "--", *command, env=env, timeout=240)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


def test_the_token_is_private_and_goes_with_the_program(cluster: DevCluster, server: Clouds, agent: str) -> None:
    grant(cluster, agent, "cloud/azure")
    show = "f=$AZURE_FEDERATED_TOKEN_FILE; ls -ld $(dirname $f) $f | cut -c1-10; echo $f"
    folder, file, name = run(cluster, server, agent, "cloud/azure", "sh", "-c", show).splitlines()
    assert (folder, file) == ("drwx------", "-rw-------")
    assert not Path(name).parent.exists()


ASK = """
import asyncio, sys
from hexr import async_hexr_llm, hexr_llm
asked = {"provider": sys.argv[1], "model": "m", "prompt": "Hi"}
print(hexr_llm(**asked), asyncio.run(async_hexr_llm(**asked)))
"""


@pytest.mark.long
@pytest.mark.parametrize("provider", ["openai", "anthropic"])
def test_a_role_takes_the_place_of_a_key(cluster: DevCluster, server: Clouds, agent: str, provider: str) -> None:
    path = f"{provider.upper()}_API_KEY"
    grant(cluster, agent, path)
    exchanged = len(server.exchanged)
    done = cluster.run(agent, sys.executable, "-c", ASK, provider, env=server.environment, timeout=240)
    assert done.stdout == "All is well. All is well.\n", done.stderr
    assert [claims["role"] for claims in server.exchanged[exchanged:]] == [path, path]
    grant(cluster, agent, path, "--audience", "https://elsewhere.example")
    done = cluster.run(agent, sys.executable, "-c", ASK, provider, env=server.environment, timeout=240)
    assert "check that it trusts the cluster's issuer" in done.stderr
    assert server.refused[-1] == "InvalidAudienceError"
