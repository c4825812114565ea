"""The server that stands in for clouds refuses what they refuse. So where a test elsewhere is let in, its token was good."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator
from typing import Any

import jwt
import pytest
import requests
from cryptography.hazmat.primitives.asymmetric import rsa

from .clouds import Clouds, clouds

ISSUER = "https://issuer.example"
KEY, OTHER = (rsa.generate_private_key(65537, 2048) for _ in range(2))


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Clouds]:
    """It trusts an issuer that has published KEY."""
    directory = tmp_path_factory.mktemp("clouds")
    published = {"issuer": ISSUER, "jwks_uri": f"{ISSUER}/keys.json"}
    keys = [jwt.algorithms.RSAAlgorithm.to_jwk(KEY.public_key(), as_dict=True) | {"kid": "1"}]
    (directory / "issuer/.well-known").mkdir(parents=True)
    (directory / "issuer/.well-known/openid-configuration").write_text(json.dumps(published))
    (directory / "issuer/keys.json").write_text(json.dumps({"keys": keys}))
    with clouds(directory / "issuer", directory) as running:
        yield running


# What each library sends, with a place for the token, and the audience.
ROLE = "arn:aws:iam::123456789012:role/reports"
GOOGLE = "//iam.googleapis.com/projects/1/locations/global/workloadIdentityPools/hexrd/providers/hexrd"
JWT = "urn:ietf:params:oauth:token-type:jwt"
EXCHANGES: dict[str, tuple[str, str, str, dict[str, Any]]] = {
    "aws": (
        ROLE,
        "sts.amazonaws.com/",
        "WebIdentityToken",
        {"RoleArn": ROLE, "RoleSessionName": "s", "DurationSeconds": "900"},
    ),
    "gcp": (
        GOOGLE,
        "sts.googleapis.com/v1/token",
        "subject_token",
        {"audience": GOOGLE, "subject_token_type": JWT, "grant_type": "urn:ietf:params:oauth:grant-type:token-exchange"},
    ),
    "azure": (
        "api://AzureADTokenExchange",
        "login.microsoftonline.com/my-tenant/oauth2/v2.0/token",
        "client_assertion",
        {"grant_type": "client_credentials"},
    ),
    "openai": (
        "https://api.openai.com/v1",
        "auth.openai.com/oauth/token",
        "subject_token",
        {"subject_token_type": JWT, "identity_provider_id": "idp", "service_account_id": "account"},
    ),
    "anthropic": (
        "https://api.anthropic.com",
        "api.anthropic.com/v1/oauth/token",
        "assertion",
        {"federation_rule_id": "rule", "organization_id": "org", "service_account_id": "account"},
    ),
}

# What is wrong with a token, and the check that finds it.
WRONG: dict[str, tuple[dict[str, Any], str]] = {
    "signature": ({"key": OTHER}, "InvalidSignatureError"),
    "kid": ({"kid": "2"}, "kid"),
    "issuer": ({"iss": "https://other.example"}, "InvalidIssuerError"),
    "audience": ({"aud": "another role"}, "InvalidAudienceError"),
    "expiry": ({"exp": time.time() - 1}, "ExpiredSignatureError"),
}


def send(server: Clouds, cloud: str, key: Any = KEY, kid: str = "1", **claims: Any) -> requests.Response:
    """Exchanges a token that is good but for what is said here."""
    audience, url, name, fields = EXCHANGES[cloud]
    good = {"iss": ISSUER, "aud": audience, "sub": "s", "iat": time.time(), "nbf": time.time(), "exp": time.time() + 900}
    private = jwt.PyJWK(jwt.algorithms.RSAAlgorithm.to_jwk(key, as_dict=True))
    body = fields | {name: jwt.encode(good | claims, private, "RS256", {"kid": kid})}
    how: dict[str, Any] = {"json": body} if cloud in ("openai", "anthropic") else {"data": body}
    trust = server.environment["SSL_CERT_FILE"]
    return requests.post(
        f"https://{url}", proxies={"https": server.environment["HTTPS_PROXY"]}, verify=trust, timeout=120, **how
    )


@pytest.mark.parametrize("cloud", EXCHANGES)
def test_a_good_token_is_taken(server: Clouds, cloud: str) -> None:
    assert send(server, cloud).status_code == 200


@pytest.mark.parametrize("wrong", WRONG)
@pytest.mark.parametrize("cloud", EXCHANGES)
def test_a_wrong_token_is_refused(server: Clouds, cloud: str, wrong: str) -> None:
    changed, check = WRONG[wrong]
    assert send(server, cloud, **changed).status_code == 400
    assert server.refused[-1] == check
