"""Prints pgbench's figures for a direct TLS connection and for one through `hexrd run` and the broker."""

import re
from statistics import median

from database import PASSWORD, Database, run

ROWS = [
    ("query, one client (ms)", "-T 3", r"latency average = ([\d.]+)"),
    ("queries a second, eight clients", "-T 2 -c 8 -j 2", r"tps = (\d+)"),
    ("connecting (ms)", "-t 30 -C", r"average connection time = ([\d.]+)"),
]


def test_pgbench(db: Database) -> None:
    direct = (
        f'"postgresql://bot:{PASSWORD}@db.acme.test:$PORT/app'
        '?hostaddr=127.0.0.1&sslmode=verify-full&sslrootcert=$HEXRD_UPSTREAM_CA"'
    )
    db(run('pgbench --initialize "$DATABASE_URL"'))
    print("\n| `pgbench -S`, median of three | direct TLS | brokered |\n|---|---|---|")
    for title, flags, figure in ROWS:
        commands = [f"pgbench -nS {flags} {direct}", run(f'pgbench -nS {flags} "$DATABASE_URL"')]
        figures = [float(re.findall(figure, db(command))[0]) for command in commands * 3]
        print(f"| {title} | {median(figures[::2]):,g} | {median(figures[1::2]):,g} |")
