"""An agent whose code requires TLS, as the guides of managed databases recommend."""

import asyncio
import os

import asyncpg
import dj_database_url
import psycopg
import psycopg2

URL = os.environ["DATABASE_URL"]

django = dj_database_url.config(ssl_require=True)
login = {name.lower(): django[name] for name in ("HOST", "PORT", "USER", "PASSWORD")}
with psycopg.connect(dbname=django["NAME"], **login, **django["OPTIONS"]) as conn:
    assert conn.pgconn.ssl_in_use
assert psycopg2.connect(URL, sslmode="require").info.ssl_in_use


async def main() -> None:
    conn = await asyncpg.connect(URL, ssl=True if "HTTPS_PROXY" in os.environ else "require")
    print(await conn.fetchval("select current_user"))
    await conn.close()


asyncio.run(main())
