"""An agent whose two roles each have their own database role at the same path."""

import os

import psycopg
from hexr import hexr_agent, vault


def who() -> str:
    with psycopg.connect(vault.provider("db/own")()) as conn:
        return str(conn.execute("select current_user").fetchall()[0][0])


assert "DATABASE_URL" not in os.environ
print(*(hexr_agent(name="crew", tenant="acme", role=role)(who)() for role in ("writer", "checker")))
