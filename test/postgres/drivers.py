"""An agent that uses DATABASE_URL with the driver named by its argument. It knows nothing about hexrd."""

import asyncio
import io
import os
import sys
from concurrent.futures import ThreadPoolExecutor

import asyncpg
import psycopg
import psycopg_pool
import sqlalchemy
from shell import until
from sqlalchemy.ext.asyncio import create_async_engine

URL = os.environ["DATABASE_URL"]
ROWS = b"".join(b"%d\n" % n for n in range(200_000))
SLEEPING = "select count(*) from pg_stat_activity where wait_event = 'PgSleep'"
SELECT = sqlalchemy.text("select current_user || ' ' || cast(:word as text)").bindparams(word="ok")


def use_psycopg() -> None:
    pool = psycopg_pool.ConnectionPool(URL, min_size=4, kwargs={"autocommit": True})
    with pool, pool.connection() as conn, pool.connection() as other, ThreadPoolExecutor() as threads:
        conn.execute("create temp table t (n int); listen news")
        with conn.cursor().copy("copy t from stdin") as copy:
            copy.write(ROWS)
        with conn.cursor().copy("copy t to stdout") as copy:
            assert b"".join(copy) == ROWS
        other.execute("notify news")
        assert [n.pid for n in conn.notifies(stop_after=1)] == [other.info.backend_pid]
        for cancel in (conn.cancel, conn.cancel_safe):
            query = threads.submit(conn.execute, "select pg_sleep(600)")
            until("the query", lambda: other.execute(SLEEPING).fetchone() == (1,))
            cancel()
            assert isinstance(query.exception(), psycopg.errors.QueryCanceled)
        print(*conn.execute("select current_user, %s", ["ok"]).fetchall()[0])


async def use_asyncpg() -> None:
    async with asyncpg.create_pool(URL, min_size=10) as pool, pool.acquire() as conn:
        assert await asyncio.gather(*(pool.fetchval("select $1::int", n) for n in range(100))) == list(range(100))
        await conn.execute("create temp table t (n int)")
        await conn.copy_to_table("t", source=io.BytesIO(ROWS))
        await conn.copy_from_table("t", output=(copied := io.BytesIO()))
        assert copied.getvalue() == ROWS
        query = asyncio.create_task(conn.execute("select pg_sleep(600)"))
        while not await pool.fetchval(SLEEPING):
            assert not query.done()
        query.cancel()
        await asyncio.wait([query])
        print(await conn.fetchval("select current_user || ' ok'"))


def use_sqlalchemy() -> None:
    with sqlalchemy.create_engine(URL, pool_pre_ping=True).begin() as conn:
        print(conn.scalar(SELECT))


async def use_async_sqlalchemy() -> None:
    engine = create_async_engine(URL)
    async with engine.begin() as conn:
        print(await conn.scalar(SELECT))
    await engine.dispose()


if coroutine := globals()["use_" + sys.argv[1]]():
    asyncio.run(coroutine)
