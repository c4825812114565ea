"""The manual's rotation example. rotation_faults.py interrupts it at every step."""

from database import Database
from rotation import PATH, Example


def test_a_restart_ends_a_lockout_and_overwrites_nothing(db: Database, example: Example) -> None:
    db.kill(example.rotate_until("after-apply"))
    assert not example.logs_in(example.vault.get(PATH))
    for _ in range(2):
        replica = example.start()
        example.expect_login(replica)
        db.kill(replica)
