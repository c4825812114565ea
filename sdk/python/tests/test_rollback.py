"""Rollbacks, on a cluster and in the fixture hexr_secrets."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest

from hexr import AsyncVaultClient, InvalidRequestError, NotFoundError, VaultClient, VersionConflictError
from hexr import vault as functions


@pytest.mark.parametrize("fixture", ["vault", "hexr_secrets"])
def test_rollback_copies_an_earlier_version(request: pytest.FixtureRequest, fixture: str) -> None:
    request.getfixturevalue(fixture)
    functions.put("K", "right", metadata={"a": "b"})
    with pytest.raises(NotFoundError):
        functions.rollback("K")
    functions.put("K", "wrong")
    assert functions.rollback("K") == 3
    secret = functions.get_secret("K")
    assert (secret.reveal(), secret.version, secret.metadata) == ("right", 3, {"a": "b"})
    assert (functions.rollback("K"), functions.get("K")) == (4, "wrong")

    async def through_a_cache() -> tuple[str, int, str]:
        async with AsyncVaultClient(cache_ttl=60) as client:
            return await client.get("K"), await client.rollback("K", 1), await client.get("K")

    assert asyncio.run(through_a_cache()) == ("wrong", 5, "right")
    with pytest.raises(NotFoundError):
        functions.rollback("K", 9)
    functions.delete("K")
    with pytest.raises(NotFoundError):
        functions.rollback("K")


def test_scope_and_expected_version(vault: VaultClient) -> None:
    vault.put("K", "right", scope="main")
    vault.put("K", "wrong", scope="main")
    with pytest.raises(VersionConflictError):
        vault.rollback("K", scope="main", expected_version=1)
    assert (vault.rollback("K", scope="main", expected_version=2), vault.get("K")) == (3, "right")


@pytest.mark.usefixtures("hexr_secrets")
@pytest.mark.parametrize("version", [0, -1, True, "1", 1.5])
def test_a_version_is_a_positive_integer(version: Any) -> None:
    with pytest.raises(InvalidRequestError, match="version must be"):
        functions.rollback("K", version)
