"""Google Cloud: its STS takes the token. With a service account in the role, that is who calls; else it is the agent itself."""

from __future__ import annotations

import os
from importlib import import_module
from typing import Any

from google.auth import identity_pool

from ..errors import InvalidRequestError
from .role import Tokens

_ALL = "https://www.googleapis.com/auth/cloud-platform"  # what the caller may do there IAM says
_IMPERSONATE = "https://iamcredentials.googleapis.com/v1/projects/-/serviceAccounts/{}:generateAccessToken"
_SECONDS = 900  # of a service account's token; Google's own default is an hour


class _Supplier(identity_pool.SubjectTokenSupplier):
    def __init__(self, tokens: Tokens) -> None:
        self._tokens = tokens

    def get_subject_token(self, context: Any, request: Any) -> str:
        return self._tokens()


def _credentials(tokens: Tokens) -> Any:
    account = tokens.role.settings.get("service_account")
    return identity_pool.Credentials(
        audience=tokens.role.audience,
        subject_token_type="urn:ietf:params:oauth:token-type:jwt",
        subject_token_supplier=_Supplier(tokens),
        service_account_impersonation_url=_IMPERSONATE.format(account) if account else None,
        service_account_impersonation_options={"token_lifetime_seconds": _SECONDS},
        scopes=[_ALL],
    )


def client(service: str, tokens: Tokens, region: str | None, options: dict[str, Any]) -> Any:
    """A client of Google's library for the service; without one credentials, which all of them take."""
    given = {"credentials": _credentials(tokens), **options}
    if not service:
        return given["credentials"]
    library: Any = import_module("google.genai" if service == "vertexai" else f"google.cloud.{service}")
    if service == "pubsub":
        return library.PublisherClient(**given)
    given.setdefault("project", tokens.role.settings.get("project") or os.environ.get("GOOGLE_CLOUD_PROJECT"))
    if not given["project"]:
        raise InvalidRequestError("specify the project with project=, or with --project in `hexrd cloud put`")
    if service == "vertexai":
        given["vertexai"] = True
    if region and service != "storage":
        given["location"] = region
    return library.Client(**given)
