"""hexr_tool: clients of clouds for programs that have no key."""

from __future__ import annotations

from collections.abc import Collection
from functools import partial
from importlib import import_module
from typing import Any

from .. import _context
from .._api import listed
from .._extras import explain_import
from .._roles.pools import Job
from ..errors import AccessDeniedError, InvalidRequestError, NotFoundError
from .role import Tokens

# By name: the module here that makes the client, which is also the package's extra, and the service as it calls it.
_TOOLS = {
    "aws": ("aws", ""),
    "aws_s3": ("aws", "s3"),
    "aws_ec2": ("aws", "ec2"),
    "aws_dynamodb": ("aws", "dynamodb"),
    "aws_sqs": ("aws", "sqs"),
    "aws_lambda": ("aws", "lambda"),
    "aws_bedrock": ("aws", "bedrock-runtime"),
    "aws_ce": ("aws", "ce"),
    "gcp": ("gcp", ""),
    "gcp_storage": ("gcp", "storage"),
    "gcp_bigquery": ("gcp", "bigquery"),
    "gcp_pubsub": ("gcp", "pubsub"),
    "gcp_vertexai": ("gcp", "vertexai"),
    "azure": ("azure", ""),
    "azure_storage": ("azure", "storage"),
    "azure_cosmosdb": ("azure", "cosmosdb"),
    "azure_openai": ("azure", "openai"),
}


def hexr_tool(name: str, region: str | None = None, role: str | None = None, **options: Any) -> Any:
    """The client of a cloud's own library, for an agent that has no key. It renews its credentials by itself.

        s3 = hexr_tool("aws_s3")
        s3.get_object(Bucket="reports", Key="sales.csv")

    name: aws_s3, aws_ec2, aws_dynamodb, aws_sqs, aws_lambda, aws_bedrock, aws_ce, gcp_storage, gcp_bigquery, gcp_pubsub,
        gcp_vertexai, azure_storage, azure_cosmosdb or azure_openai. For all other services there are aws, a session of
        boto3, gcp, credentials of google.auth, and azure, a credential of azure.identity.
    region: of AWS, in place of the role's; the location of BigQuery and Vertex AI. Other clients have none.
    role: where hexrd has the cloud role. By default cloud/aws, cloud/gcp or cloud/azure.
    options: others that the client takes.

    Raises AccessDeniedError or NotFoundError where this agent has no such role, and InvalidRequestError, which says what
    to change. Later a call of the client raises them, for an agent that was blocked or lost its role.
    """
    if name not in _TOOLS:
        raise InvalidRequestError(f"unknown tool: hexr_tool supports {', '.join(_TOOLS)}")
    _check_declared(name)
    provider, service = _TOOLS[name]
    if options and not service:
        raise InvalidRequestError(f"{name} takes no options: pass them to the clients that you create with it")
    try:
        module = import_module(f".{provider}", __package__)
        return module.client(service, _tokens(provider, role or f"cloud/{provider}"), region, options)
    except ImportError as err:
        raise InvalidRequestError(explain_import(err, provider)) from err


def _check_declared(name: str) -> None:
    agent = _context.current()
    resources: Collection[str] | None = agent.metadata.get("resources") if agent else None
    if resources is not None and name not in listed(resources):
        raise AccessDeniedError(f"{name} is not in the resources= that this program's @hexr_agent declares: add it there")


def _tokens(provider: str, path: str) -> Tokens:
    from .._default import client

    try:
        tokens = Tokens(Job(_context.here(), partial(client().cloud_token, path)))  # the library caches its credentials
    except (AccessDeniedError, NotFoundError) as err:
        if err.reason not in ("DENIED", "NOT_FOUND"):
            raise
        text = f"this agent has no such cloud role: ask a provisioner to add one with `hexrd cloud put` ({err.reason}, request {err.request_id})"
        raise type(err)(text, code=err.code, reason=err.reason, request_id=err.request_id, path=path) from err
    if tokens.role.provider != provider:
        raise InvalidRequestError(f"this cloud role is for {tokens.role.provider}, not {provider}", path=path)
    return tokens
