"""The commands that the tests run as a provisioner, an agent, an auditor and the database's administrator."""

import json
import signal
from shlex import quote
from typing import Any

import psycopg
from shell import Shell

PASSWORD = "real-password-4711"  # noqa: S105
TARGET = "postgresql://bot@db.acme.test/app"
PROVISIONER = "hexrd dev exec /hexr/provisioner/acme/ann -- hexrd"
OPERATOR = "hexrd dev exec /hexr/operator/ann -- hexrd"
WHO = 'psql "$DATABASE_URL" -Atc "select current_user"'


def run(script: str, path: str = "db/app", flags: str = "--as acme/bot") -> str:
    """The command line that runs a script as an agent."""
    return f"hexrd run {flags} --env DATABASE_URL={path} -- sh -ec {quote(script)}"


class Database(Shell):
    def __call__(self, line: str, code: int = 0) -> str:
        """Also checks that no output of any command has the password."""
        done = self.attempt(line)
        assert done.returncode == code, f"{line}\n{done.stdout}{done.stderr}"
        assert PASSWORD not in done.stdout + done.stderr
        return done.stderr if code else done.stdout

    def start_postgres(self) -> None:
        (self.directory / "postgres.log").unlink(missing_ok=True)
        self.start("postgres", '$AS_OWNER postgres -F -D "$DATA" -k "$DATA" -h 127.0.0.1 -p $PORT')
        self.expect("postgres", "ready to accept connections")

    def crash_postgres(self) -> None:
        with self.running.pop("postgres") as server:
            server.send_signal(signal.SIGQUIT)

    def put(self, path: str, to: str = TARGET, value: str = PASSWORD, scope: str = "--tenant acme") -> None:
        self(f"printf %s {quote(value)} | {PROVISIONER} put {path} --broker postgres --to {quote(to)} {scope}")

    def admin(self, sql: str) -> Any:
        """Runs SQL as the superuser, and returns the first value."""
        with psycopg.connect(host=self.env["DATA"], port=self.env["PORT"], user="postgres", autocommit=True) as conn:
            result = conn.execute(sql.encode())
            return result.fetchall()[0][0] if result.description else None

    def uses(self, path: str) -> list[dict[str, Any]]:
        query = f"hexrd audit query --operation use --path {path} --output json"
        return [json.loads(row) for row in self(f"hexrd dev exec /hexr/auditor/ben -- {query}").splitlines()]

    def sleeping(self) -> int:
        """The number of queries that are in pg_sleep."""
        return int(self.admin("select count(*) from pg_stat_activity where wait_event = 'PgSleep'"))
