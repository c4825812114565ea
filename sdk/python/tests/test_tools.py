"""hexr_tool, hexr_llm and `hexrd run --cloud`: the clouds' own libraries, with tokens of a real cluster, against a server
that verifies them."""

from __future__ import annotations

import json
import re
import shutil
import sys
import time
import traceback
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from hexr import AccessDeniedError, HexrError, InvalidRequestError, NotFoundError, hexr_agent, hexr_tool
from hexr import vault as functions
from hexr.testing import DevCluster

from .clouds import Clouds, clouds
from .conftest import REPOSITORY
from .test_cloud_roles import ACCOUNT, grant, run

pytestmark = pytest.mark.long  # `make test` collects this file without the clouds' SDKs, so only functions import them

ACCOUNT_URL = "https://acme.blob.core.windows.net"


@pytest.fixture(scope="session")  # moto's buckets outlive its server, and xdist may come back to this module
def server(cluster: DevCluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Clouds]:
    """Clouds that trust the cluster's issuer."""
    import boto3
    from moto.server import ThreadedMotoServer

    moto = ThreadedMotoServer("127.0.0.1", port=0, verbose=False)
    moto.start()
    with clouds(cluster.issuer, tmp_path_factory.mktemp("clouds")) as running:
        running.moto = "http://{}:{}".format(*moto.get_host_and_port())
        s3 = boto3.client("s3", "eu-west-1", endpoint_url=running.moto, aws_access_key_id="x", aws_secret_access_key="x")
        s3.create_bucket(Bucket="reports", CreateBucketConfiguration={"LocationConstraint": "eu-west-1"})
        s3.put_object(Bucket="reports", Key="sales.csv", Body=b"all is well")
        yield running
    moto.stop()


@pytest.fixture
def me(server: Clouds, become: Callable[..., str], agent: str, monkeypatch: pytest.MonkeyPatch) -> str:
    """This process is an agent, and its way to the clouds leads to the server."""
    for name, value in server.environment.items():
        monkeypatch.setenv(name, value)
    return become(agent)


def first_bucket(credentials: Any) -> str:
    from google.cloud import storage

    return next(iter(storage.Client("acme", credentials).list_buckets())).name


def first_container(credential: Any) -> str:
    from azure.storage.blob import BlobServiceClient

    return next(BlobServiceClient(ACCOUNT_URL, credential).list_containers()).name


# For each tool: a call that a program makes, and the answer that it expects.
USES: dict[str, tuple[Callable[[Any], Any], Any]] = {
    "aws": (lambda session: session.client("sqs").list_queues()["ResponseMetadata"]["HTTPStatusCode"], 200),
    "aws_s3": (lambda s3: s3.get_object(Bucket="reports", Key="sales.csv")["Body"].read(), b"all is well"),
    "gcp": (first_bucket, "reports"),
    "gcp_storage": (lambda client: [bucket.name for bucket in client.list_buckets()], ["reports"]),
    "gcp_bigquery": (lambda bigquery: [data.dataset_id for data in bigquery.list_datasets()], ["reports"]),
    "gcp_vertexai": (lambda ai: ai.models.generate_content(model="m", contents="Hi").text, "All is well."),
    "azure": (first_container, "reports"),
    "azure_storage": (lambda blobs: [container.name for container in blobs.list_containers()], ["reports"]),
    "azure_cosmosdb": (lambda cosmos: [data["id"] for data in cosmos.list_databases()], ["reports"]),
    "azure_openai": (
        lambda ai: (
            ai.chat.completions.create(model="m", messages=[{"role": "user", "content": "Hi"}]).choices[0].message.content
        ),
        "All is well.",
    ),
}
OPTIONS = {
    "azure_storage": {"account_url": ACCOUNT_URL},
    "azure_cosmosdb": {"url": "https://acme.documents.azure.com"},
    "azure_openai": {"azure_endpoint": "https://acme.openai.azure.com", "api_version": "2024-10-21"},
}


@pytest.mark.parametrize("name", USES)
def test_tools(cluster: DevCluster, server: Clouds, me: str, name: str) -> None:
    provider = name.partition("_")[0]
    grant(cluster, me, f"cloud/{provider}")
    use, result = USES[name]
    assert use(hexr_tool(name, **OPTIONS.get(name, {}))) == result
    claims = server.exchanged[-1]
    assert (claims["role"], claims["agent"]) == (f"cloud/{provider}", me.partition("/")[2])


def test_services_of_aws(cluster: DevCluster, me: str) -> None:
    grant(cluster, me, "cloud/aws")
    services = ["ec2", "dynamodb", "sqs", "lambda", "bedrock", "ce"]
    made = [hexr_tool(f"aws_{service}").meta.service_model.service_name for service in services]
    assert made == ["ec2", "dynamodb", "sqs", "lambda", "bedrock-runtime", "ce"]
    assert hexr_tool("aws_sqs", region="us-east-1").meta.region_name == "us-east-1"


def test_pubsub(cluster: DevCluster, server: Clouds, me: str) -> None:
    """Its client speaks gRPC, which the server doesn't: here it has Google's credentials, and sends by REST."""
    grant(cluster, me, "cloud/gcp")
    publisher = hexr_tool("gcp_pubsub", transport="rest")
    assert publisher.publish("projects/acme/topics/sales", b"all is well").result(60) == "1"


def test_a_service_account(cluster: DevCluster, server: Clouds, me: str) -> None:
    grant(cluster, me, "cloud/gcp-account")
    hexr_tool("gcp_storage", role="cloud/gcp-account").list_buckets().pages.__next__()
    assert server.requests[-2:] == [
        f"POST iamcredentials.googleapis.com /v1/projects/-/serviceAccounts/{ACCOUNT}:generateAccessToken",
        "GET storage.googleapis.com /storage/v1/b",
    ]


@pytest.mark.parametrize("name", ["aws_s3", "gcp_storage", "azure_storage"])
def test_credentials_are_renewed(
    cluster: DevCluster, server: Clouds, me: str, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """What the cloud gives out lasts a second. AWS has no session below 900, which botocore renews at each use."""
    monkeypatch.setattr(server, "lifetime", 900 if name == "aws_s3" else 1)
    grant(cluster, me, f"cloud/{name.partition('_')[0]}")
    use, result = USES[name]
    tool = hexr_tool(name, **OPTIONS.get(name, {}))
    first, end = len(server.exchanged), time.monotonic() + 240
    while len(server.exchanged) < first + 2:
        assert use(tool) == result
        assert time.monotonic() < end


@pytest.mark.parametrize("creator", ["main", "researcher"])
def test_a_client_renews_as_the_role_that_created_it(
    cluster: DevCluster, server: Clouds, me: str, become: Callable[..., str], creator: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hexr._cloud.role._AGE", 0)
    grant(cluster, me, "cloud/gcp")
    become(f"{me}/{creator},{me}/writer")
    tenant, name = me.split("/")
    client = hexr_agent(name, tenant, creator)(hexr_tool)("gcp_storage")
    hexr_agent(name, tenant, "writer")(USES["gcp_storage"][0])(client)
    assert server.exchanged[-1]["process"] == creator


def test_who_has_no_role_is_told_what_to_do(cluster: DevCluster, server: Clouds, me: str) -> None:
    grant(cluster, "acme/somebody-else", "cloud/aws")
    with pytest.raises(NotFoundError, match="hexrd cloud put") as caught:
        hexr_tool("aws_s3")
    told = "".join(traceback.format_exception(caught.value))
    assert "path: cloud/aws" in told and f"/agent/{me}/main" in told
    functions.put("a-key", "x")
    with pytest.raises(HexrError, match="NO_CLOUD_ROLE"):
        hexr_tool("aws_s3", role="a-key")
    grant(cluster, me, "cloud/gcp")
    with pytest.raises(InvalidRequestError, match="is for gcp, not aws"):
        hexr_tool("aws_s3", role="cloud/gcp")


def test_a_blocked_agent_gets_no_new_token(
    cluster: DevCluster, server: Clouds, me: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(server, "lifetime", 60)  # botocore renews what ends so soon before each use
    monkeypatch.setattr("hexr._cloud.role._AGE", 0.0)
    grant(cluster, me, "cloud/aws")
    use, _ = USES["aws_s3"]
    s3 = hexr_tool("aws_s3")
    use(s3)
    exchanged = len(server.exchanged)
    assert cluster.run("/hexr/operator/ann", cluster.program, "block", f"agent/{me}").returncode == 0
    with pytest.raises(AccessDeniedError, match="BLOCKED"):
        use(s3)
    assert len(server.exchanged) == exchanged


def test_each_token_has_its_audit_row(cluster: DevCluster, server: Clouds, me: str) -> None:
    grant(cluster, me, "cloud/aws")
    USES["aws_s3"][0](hexr_tool("aws_s3"))
    row = server.exchanged[-1]["audit_row"]
    done = cluster.run("/hexr/auditor/ben", cluster.program, "audit", "query", "--path", "cloud/aws", "-o", "json")
    (found,) = [entry for entry in map(json.loads, done.stdout.splitlines()) if entry["index"] == row]
    assert me in found["caller"]


# Programs that know nothing of hexrd, under `hexrd run --cloud`.
PROGRAMS = {
    "cloud/aws": "import boto3; print(boto3.client('s3').list_buckets()['Buckets'][0]['Name'])",
    "cloud/gcp": "from google.cloud import storage; print(next(iter(storage.Client().list_buckets())).name)",
    "cloud/azure": """
from azure.identity import DefaultAzureCredential
from azure.storage.blob import BlobServiceClient
print(next(BlobServiceClient('https://acme.blob.core.windows.net', DefaultAzureCredential()).list_containers()).name)""",
    "ANTHROPIC_API_KEY": """
import anthropic
asked = {'model': 'm', 'max_tokens': 9, 'messages': [{'role': 'user', 'content': 'Hi'}]}
print(anthropic.Anthropic().messages.create(**asked).content[0].text)""",
}


@pytest.mark.parametrize("path", PROGRAMS)
def test_programs_run_unmodified(cluster: DevCluster, server: Clouds, agent: str, path: str) -> None:
    grant(cluster, agent, path)
    assert run(cluster, server, agent, path, sys.executable, "-c", PROGRAMS[path]) in ("reports", "All is well.")
    assert server.exchanged[-1]["role"] == path


@pytest.mark.parametrize(
    ("path", "command"),
    [("cloud/aws", ["aws", "s3", "ls", "s3://reports"]), ("cloud/gcp", ["gcloud", "storage", "ls"])],
    ids=["aws", "gcloud"],
)
def test_command_lines(
    cluster: DevCluster,
    server: Clouds,
    agent: str,
    path: str,
    command: list[str],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))  # they write there
    if not shutil.which(command[0]):
        pytest.skip("it is not installed")
    grant(cluster, agent, path)
    assert run(cluster, server, agent, path, *command).endswith(("sales.csv", "gs://reports/"))


@pytest.mark.parametrize("block", [0, 1])
def test_the_page(cluster: DevCluster, server: Clouds, block: int) -> None:
    """The programs of docs/cloud.md, as they stand."""
    grant(cluster, "acme-corp/reporter", ("cloud/aws", "OPENAI_API_KEY")[block])
    page = (REPOSITORY / "docs/cloud.md").read_text()
    program = re.findall(r"^```python\n(.*?)^```$", page, re.DOTALL | re.MULTILINE)[block]
    done = cluster.run("acme-corp/reporter", sys.executable, "-c", program, env=server.environment)
    assert done.stdout.strip().lower().rstrip(".") == "all is well", done.stderr


def test_the_recipe(cluster: DevCluster, server: Clouds) -> None:
    grant(cluster, "acme/my-agent", "cloud/aws")
    recipe = str(REPOSITORY / "sdk/python/examples/recipes/clouds.py")
    assert cluster.run("acme/my-agent", sys.executable, recipe, env=server.environment).stdout == "all is well\n"
