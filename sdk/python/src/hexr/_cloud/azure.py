"""Azure: Entra takes the token as what an app registration or a managed identity proves itself with."""

from __future__ import annotations

import os
from typing import Any

from azure.identity import ClientAssertionCredential, get_bearer_token_provider

from ..errors import InvalidRequestError
from .role import Tokens


def client(service: str, tokens: Tokens, region: str | None, options: dict[str, Any]) -> Any:
    """A client of Azure's library for the service; without one a credential, which all of them take."""
    settings = tokens.role.settings
    credential = ClientAssertionCredential(settings["tenant_id"], settings["client_id"], func=tokens)
    if not service:
        return credential
    if service == "openai":  # its endpoint may be in AZURE_OPENAI_ENDPOINT, and its API's version in OPENAI_API_VERSION
        from openai import AzureOpenAI

        bearer = get_bearer_token_provider(credential, "https://cognitiveservices.azure.com/.default")
        return AzureOpenAI(azure_ad_token_provider=bearer, **options)
    if service == "storage":
        from azure.storage.blob import BlobServiceClient

        account = os.environ.get("AZURE_STORAGE_ACCOUNT")  # as Azure's command line reads it
        url = options.pop("account_url", account and f"https://{account}.blob.core.windows.net")
        return BlobServiceClient(_said(url, "account_url='https://ACCOUNT.blob.core.windows.net'"), credential, **options)
    from azure.cosmos import CosmosClient

    url = options.pop("url", None)
    return CosmosClient(_said(url, "url='https://ACCOUNT.documents.azure.com'"), credential, **options)


def _said(url: str | None, example: str) -> str:
    if not url:
        raise InvalidRequestError(f"specify the account: {example}")
    return url
