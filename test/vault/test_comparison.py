"""Sends the calls of calls.txt to Vault and to hexrd. The answers must be equal, unless the call names a row of docs/vault.md."""

import json
import re
from pathlib import Path
from typing import Any

import requests
from shell import LIMIT, Shell

HERE = Path(__file__).parent
TABLE = (HERE / "../../docs/vault.md").read_text().partition("## Differences from Vault")[2]
# The table says that hexrd omits these fields, or fills them differently.
FIELDS = ("mount_type", "created_by", "deleted_by", "last_updated_by", "max_versions")


def comparable(value: Any) -> Any:
    if isinstance(value, dict):
        return {
            k: bool(v) if k == "request_id" or k.endswith("_time") else comparable(v)
            for k, v in value.items()
            if k not in FIELDS
        }
    return value


def send(sh: Shell, address: str, token: str, call: str) -> tuple[int, Any]:
    method, path, rest = [*call.split(" ", 2), ""][:3]
    headers = {
        "X-Vault-Token": token,
        "Content-Type": "application/merge-patch+json" if method == "PATCH" else "application/json",
    }
    if rest.startswith("X-"):
        name, value = rest.split(": ")
        headers[name], rest = value, ""
    with requests.Session() as web:
        web.trust_env, web.verify = False, str(sh.directory / "ca.pem")
        response = web.request(method, f"{address}/v1/{path}", data=rest.encode(), headers=headers, timeout=LIMIT)
    return response.status_code, comparable(json.loads(response.content or "null", parse_float=str))


def test_every_difference_is_documented(sh: Shell) -> None:
    sh("env $REAL vault secrets enable -path=kv kv-v2")
    sh.wait_for("env $REAL vault read kv/config")
    sh("hexrd cert issue compared/bot --name compared")
    token = sh("vault login -token-only -method=cert -client-cert=compared/cert.pem -client-key=compared/key.pem")
    problems = [f"{field} is not in the table" for field in FIELDS if f"`{field}`" not in TABLE]
    for line in re.findall(r"^[A-Z].*", (HERE / "calls.txt").read_text(), re.MULTILINE):
        call, _, difference = line.partition("  # ")
        theirs, ours = send(sh, f"http://{sh.env['SERVER']}", "root", call), send(sh, sh.env["VAULT_ADDR"], token, call)
        expected = theirs == ours
        if difference:
            status, row = difference.split(" ", 1)
            expected = theirs != ours and ours[0] == int(status) and f"\n| {row} |" in TABLE
            expected &= row != "Error texts" or theirs[0] == ours[0]
        if not expected:
            problems.append(f"{line}\n  Vault: {theirs}\n  hexrd: {ours}")
    assert not problems, "\n".join(problems)
