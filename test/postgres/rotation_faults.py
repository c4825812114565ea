"""Whatever interrupts the manual's rotation example, the current version comes to log in."""

import signal

import pytest
from database import Database
from rotation import Example
from shell import until

STEPS = ["before-generate", "before-apply", "before-sql-commit", "after-apply", "after-verify"]


@pytest.mark.parametrize("step", STEPS)
def test_a_kill(db: Database, example: Example, step: str) -> None:
    db.kill(example.rotate_until(step))
    example.expect_login(example.start())


@pytest.mark.parametrize("restart", [False, True])
@pytest.mark.parametrize("step", STEPS)
def test_a_database_outage(db: Database, example: Example, step: str, restart: bool) -> None:
    def await_attempt(replica: str) -> None:
        until("a failure or the commit", lambda: "To finish" in db.log(replica) or example.version() == 2)

    replica = example.rotate_until(step)
    db.crash_postgres()
    try:
        db.expect(replica, "proceeding", send="proceed")
        await_attempt(replica)
        if restart:
            db.kill(replica)
            replica = example.start()
            await_attempt(replica)
    finally:
        db.start_postgres()
    example.expect_login(replica)


def test_a_frozen_replica_applies_after_a_later_rotation(db: Database, example: Example) -> None:
    frozen = example.rotate_until("before-apply")
    db.running[frozen].send_signal(signal.SIGSTOP)
    other = example.start()
    example.expect_login(other)
    example.make_due()
    example.expect_login(other, version=3)
    db.running[frozen].send_signal(signal.SIGCONT)
    db.expect(frozen, "proceeding", send="proceed")
    until("the late apply and its repair", lambda: db.log(frozen).count("after-apply") == 2)
    example.expect_login(other, version=3)
