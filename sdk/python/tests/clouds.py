"""A server in place of AWS, Google Cloud, Azure, OpenAI and Anthropic.

Their official libraries reach it as their HTTPS proxy. It exchanges tokens as those do, and gives what it
is asked for to who has a credential that it gave out. S3 is moto's.
"""

from __future__ import annotations

import json
import re
import secrets
import ssl
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlsplit

import jwt

from .fakes import ANSWERS, certified

HOSTS = (
    "sts.amazonaws.com",
    "*.eu-west-1.amazonaws.com",
    "*.s3.eu-west-1.amazonaws.com",
    "*.googleapis.com",
    "login.microsoftonline.com",
    "*.blob.core.windows.net",
    "*.documents.azure.com",
    "*.openai.azure.com",
    "auth.openai.com",
    "api.openai.com",
    "api.anthropic.com",
)
JWT = "urn:ietf:params:oauth:token-type:jwt"


class Refused(Exception):
    """The text says which check failed."""


def verify(token: str, issuer: Path, audience: str) -> dict[str, Any]:
    """The claims of a token, checked against what the issuer has published in a folder."""
    published = json.loads((issuer / ".well-known/openid-configuration").read_text())
    keys = json.loads((issuer / urlsplit(published["jwks_uri"]).path.lstrip("/")).read_text())["keys"]
    kid = jwt.get_unverified_header(token).get("kid")
    key = next((key for key in keys if kid and key["kid"] == kid), None)
    if key is None:
        raise Refused("kid")
    required = ["exp", "iat", "nbf", "sub", "aud", "iss"]
    try:
        return jwt.decode(
            token, jwt.PyJWK(key), ["RS256"], audience=audience, issuer=published["issuer"], options={"require": required}
        )
    except jwt.PyJWTError as err:
        raise Refused(type(err).__name__) from None


@dataclass
class Clouds:
    issuer: Path
    environment: dict[str, str]  # leads programs here
    moto: str = ""  # the URL of S3 without a check, once a test has started it
    lifetime: int = 3600  # seconds, at most, of what is given out
    exchanged: list[dict[str, Any]] = field(default_factory=list)  # the claims of tokens that were taken
    refused: list[str] = field(default_factory=list)
    requests: list[str] = field(default_factory=list)  # with a credential that is good: METHOD HOST PATH
    valid: dict[str, float] = field(default_factory=dict)  # credentials, and when they end

    def take(self, token: str, audience: str) -> dict[str, Any]:
        try:
            claims = verify(token, self.issuer, audience)
        except Refused as err:
            self.refused.append(str(err))
            raise
        self.exchanged.append(claims)
        return claims

    def give(self, seconds: int) -> str:
        """A credential that is good for longer than its holder is told, so that no test depends on its speed."""
        credential = secrets.token_hex(16).upper()
        self.valid[credential] = time.time() + seconds + 60
        return credential

    def knows(self, authorization: str) -> bool:
        """Each cloud has a form of its own for it, with a credential somewhere in it."""
        given = re.search("[0-9A-F]{32}", authorization)
        return given is not None and self.valid.get(given[0], 0) > time.time()


# The exchanges. Each gets the fields of the request, and returns the answer.


def aws(state: Clouds, _: str, form: dict[str, str]) -> str:
    state.take(form["WebIdentityToken"], form["RoleArn"])  # as the role's trust policy says
    seconds = min(int(form.get("DurationSeconds", 3600)), state.lifetime)
    ends = datetime.fromtimestamp(time.time() + seconds, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    return f"""<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
      <AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>{state.give(seconds)}</AccessKeyId>
      <SecretAccessKey>secret</SecretAccessKey><SessionToken>session</SessionToken><Expiration>{ends}</Expiration></Credentials>
      <AssumedRoleUser><Arn>{form["RoleArn"].replace(":iam:", ":sts:")}/{form["RoleSessionName"]}</Arn>
      <AssumedRoleId>R:{form["RoleSessionName"]}</AssumedRoleId></AssumedRoleUser></AssumeRoleWithWebIdentityResult>
      </AssumeRoleWithWebIdentityResponse>"""


def google(state: Clouds, _: str, form: dict[str, str]) -> dict[str, Any]:
    assert (form["subject_token_type"], form["grant_type"]) == (JWT, "urn:ietf:params:oauth:grant-type:token-exchange")
    state.take(form["subject_token"], form["audience"])
    issued = "urn:ietf:params:oauth:token-type:access_token"
    return oauth(state) | {"issued_token_type": issued}


def introspect(state: Clouds, _: str, form: dict[str, str]) -> dict[str, Any]:
    """gcloud asks who it is."""
    return {"active": form["token"] in state.valid, "username": "principal://reporter"}


def impersonate(state: Clouds, _: str, body: dict[str, Any]) -> dict[str, Any]:
    seconds = min(int(body["lifetime"].rstrip("s")), state.lifetime)
    ends = datetime.fromtimestamp(time.time() + seconds, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    return {"accessToken": state.give(seconds), "expireTime": ends}


def azure(state: Clouds, path: str, form: dict[str, str]) -> dict[str, Any]:
    assert (form["grant_type"], path.split("/")[1]) == ("client_credentials", "my-tenant")
    state.take(form["client_assertion"], "api://AzureADTokenExchange")
    return oauth(state)


def openai(state: Clouds, _: str, body: dict[str, Any]) -> dict[str, Any]:
    assert (body["subject_token_type"], body["identity_provider_id"], body["service_account_id"]) == (JWT, "idp", "account")
    state.take(body["subject_token"], "https://api.openai.com/v1")
    return oauth(state)


def anthropic(state: Clouds, _: str, body: dict[str, Any]) -> dict[str, Any]:
    assert (body["federation_rule_id"], body["organization_id"], body["service_account_id"]) == ("rule", "org", "account")
    state.take(body["assertion"], "https://api.anthropic.com")
    return oauth(state)


def oauth(state: Clouds) -> dict[str, Any]:
    return {"access_token": state.give(state.lifetime), "token_type": "Bearer", "expires_in": state.lifetime}


EXCHANGES = {
    ("sts.amazonaws.com", "/"): aws,
    ("sts.eu-west-1.amazonaws.com", "/"): aws,
    ("sts.googleapis.com", "/v1/token"): google,
    ("sts.googleapis.com", "/v1/introspect"): introspect,
    ("login.microsoftonline.com", "/my-tenant/oauth2/v2.0/token"): azure,
    ("auth.openai.com", "/oauth/token"): openai,
    ("api.anthropic.com", "/v1/oauth/token"): anthropic,
}

# What the services answer, by the end of the path.
CONTAINERS = """<?xml version="1.0"?><EnumerationResults ServiceEndpoint="https://acme.blob.core.windows.net/">
<Containers><Container><Name>reports</Name><Properties/></Container></Containers><NextMarker/></EnumerationResults>"""
SERVICES: dict[str, Any] = {
    "/storage/v1/b": {"items": [{"name": "reports"}]},
    "/datasets": {"datasets": [{"datasetReference": {"projectId": "acme", "datasetId": "reports"}}]},
    ":publish": {"messageIds": ["1"]},
    ":generateContent": {"candidates": [{"content": {"role": "model", "parts": [{"text": "All is well."}]}}]},
    ".blob.core.windows.net": CONTAINERS,
    ".documents.azure.com": {"writableLocations": [], "readableLocations": [], "userConsistencyPolicy": {}},
    "/dbs": {"Databases": [{"id": "reports"}]},
    **ANSWERS,
}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    state: Clouds
    tls: ssl.SSLContext

    def do_CONNECT(self) -> None:
        self.close_connection = True
        self.send_response(200)
        self.end_headers()
        with suppress(OSError), self.tls.wrap_socket(self.connection, server_side=True) as conn:
            type(self)(conn, self.client_address, self.server)

    def do_GET(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        host, path = self.headers["Host"].partition(":")[0], urlsplit(self.path).path
        exchange = EXCHANGES.get((host, path))
        try:
            if exchange:
                self.answer(200, exchange(self.state, path, self.fields(body)))
            elif "/.well-known/openid-configuration" in path:  # msal looks for the token endpoint
                where = f"https://{host}/my-tenant/oauth2/v2.0/"
                self.answer(
                    200, {"token_endpoint": f"{where}token", "authorization_endpoint": f"{where}authorize", "issuer": where}
                )
            elif not self.state.knows(self.headers.get("Authorization", "")):
                self.answer(401, {"error": {"code": 401, "message": "no such credential"}})
            else:
                self.state.requests.append(f"{self.command} {host} {path}")
                self.serve(host, path, body)
        except Refused as err:
            self.answer(400, {"error": "invalid_grant", "error_description": f"the token is refused: {err}"})

    do_POST = do_PUT = do_HEAD = do_DELETE = do_GET

    def fields(self, body: bytes) -> dict[str, Any]:
        if "json" in self.headers.get("Content-Type", ""):
            return json.loads(body)
        return {name: values[0] for name, values in parse_qs(body.decode()).items()}

    def serve(self, host: str, path: str, body: bytes) -> None:
        if host.endswith(".amazonaws.com"):
            moto = HTTPConnection(urlsplit(self.state.moto).netloc)
            moto.request(self.command, self.path, body, dict(self.headers))
            answer = moto.getresponse()
            self.send(answer.status, answer.read(), dict(answer.getheaders()))
            moto.close()
        elif path.endswith(":generateAccessToken"):
            self.answer(200, impersonate(self.state, path, json.loads(body)))
        else:
            self.answer(200, next(answer for end, answer in SERVICES.items() if (host + path).rstrip("/").endswith(end)))

    def answer(self, status: int, data: dict[str, Any] | str) -> None:
        kind, text = ("application/xml", data) if isinstance(data, str) else ("application/json", json.dumps(data))
        self.send(status, text.encode(), {"Content-Type": kind})

    def send(self, status: int, body: bytes, headers: dict[str, str]) -> None:
        self.send_response_only(status)
        kept = {k: v for k, v in headers.items() if k.lower() not in ("connection", "transfer-encoding", "content-length")}
        for name, value in {**kept, "Content-Length": str(len(body))}.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def log_message(self, *args: Any) -> None:
        pass


@contextmanager
def clouds(issuer: Path, directory: Path) -> Iterator[Clouds]:
    """Runs the server. directory gets its certificate."""
    tls, authority = certified(directory / "clouds", HOSTS)
    server = ThreadingHTTPServer(("127.0.0.1", 0), type("_", (Handler,), {"tls": tls}))
    server.daemon_threads = True
    url = f"http://127.0.0.1:{server.server_address[1]}"
    names = ("SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "AWS_CA_BUNDLE", "CLOUDSDK_CORE_CUSTOM_CA_CERTS_FILE")
    environment = dict.fromkeys(("HTTPS_PROXY", "https_proxy"), url) | dict.fromkeys(names, str(authority))
    state = Clouds(issuer, environment)
    server.RequestHandlerClass.state = state  # type: ignore[attr-defined]
    thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.05})
    thread.start()
    try:
        yield state
    finally:
        server.shutdown()
        server.server_close()
        thread.join()
