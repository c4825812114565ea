"""`make check-python` fails if mypy or pyright accepts one of these names, because its ignore comment is then unused."""

# pyright: reportUnnecessaryTypeIgnoreComment=true, reportUnknownVariableType=false, reportUnknownMemberType=false

from hexr import hexr_agnet  # type: ignore[attr-defined]

# isort: split
from hexr import hexr_agent, vault

right = hexr_agent, vault.get, vault.list, vault.secrets_batch
wrong = hexr_agnet, vault.gett  # type: ignore[attr-defined]
