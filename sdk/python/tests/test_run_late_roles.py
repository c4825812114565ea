"""Under `hexrd run`, a role whose SVID is late or whose placeholders are lost never uses a hidden key as another role."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from .laptop import Laptop, open_laptop
from .newpod import open_relay
from .test_run import SEND

PRELUDE = """
import asyncio, os
from hexr import AsyncVaultClient, HexrError, _arrivals, hexr_agent, vault
from send import send

_arrivals.YOUTH = _arrivals.WAIT = 120

def key(role, path="OPENAI_API_KEY"):
    try:
        return hexr_agent("crew", "dev", role)(vault.provider(path))()
    except HexrError as err:
        return err.reason if err.reason == "BROKERED" else str(err)

def issue_the_rest():
    print(flush=True)
"""


@pytest.fixture(scope="module")
def laptop(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Laptop]:
    with open_laptop(tmp_path_factory.mktemp("home")) as opened:
        (opened.home / "send.py").write_text(SEND)
        opened.put("crew/*", "OPENAI_API_KEY", "sk-key-of-all", "--broker openai")
        opened.put("crew/*", "REGION", "eu")
        opened.put("crew/editor", "OPENAI_API_KEY", "sk-key-of-editor", "--broker openai")
        opened.put("crew/editor", "GITHUB_TOKEN", "ghp-key-of-editor", "--broker github")
        opened.sh("hexrd run --as dev/crew true")  # starts the broker
        yield opened


def in_new_pod(laptop: Laptop, early: str, late: str, program: str, flags: str = "") -> tuple[str, str]:
    """Runs a program that gets the late identities when it calls issue_the_rest. Returns its output and the run's."""
    nodes, first = laptop.sh(f"hexrd dev exec {early} -- sh -c 'echo $HEXR_ADDR $SPIFFE_ENDPOINT_SOCKET'").stdout.split()
    complete = laptop.sh(f"hexrd dev exec {early},{late} -- printenv SPIFFE_ENDPOINT_SOCKET").stdout.strip()
    (broker,) = Path(first.removeprefix("unix://")).parent.glob("broker-[!i]*.sock")
    command = ["hexrd", "run", *flags.split(), "--", "python", "-c", PRELUDE + program]
    with open_relay() as relay, open(laptop.home / "said", "w") as log:
        relay.target = first
        env = laptop.env | {"HEXR_ADDR": nodes, "HEXR_BROKER": str(broker), "SPIFFE_ENDPOINT_SOCKET": relay.address}
        with subprocess.Popen(command, cwd=laptop.home, env=env, stdout=subprocess.PIPE, stderr=log, bufsize=0) as run:
            assert run.stdout is not None
            run.stdout.readline()
            relay.target = complete
            output = run.communicate(timeout=240)[0].decode()
    said = (laptop.home / "said").read_text()
    assert run.returncode == 0, said
    return output, said


def test_a_late_role_uses_its_own_key(laptop: Laptop) -> None:
    program = """
async def late_key():
    asyncio.get_running_loop().call_soon(issue_the_rest)  # which a blocked loop would never do
    return await AsyncVaultClient(role="editor", timeout=120).provider("OPENAI_API_KEY")()

of_main = key(None)
print(send(asyncio.run(late_key())), send(of_main), send(os.environ["OPENAI_API_KEY"]), key("editor", "GITHUB_TOKEN"))
assert "stranger" not in open(os.environ["HEXR_ROLES"]).read()
"""
    output, said = in_new_pod(laptop, "dev/crew/main", "dev/stranger,/ns/mesh,dev/crew/editor", program)
    assert output == "200 200 NO_ROLE BROKERED\n"
    assert "editor cannot use the hidden GITHUB_TOKEN until the program restarts" in said
    assert [key for key, _ in laptop.received[-2:]] == ["sk-key-of-editor", "sk-key-of-all"]
    assert laptop.users()[-2:] == ["crew/editor", "crew/main"]


def test_a_model_call_awaits_a_pinned_role_off_the_loop(laptop: Laptop) -> None:
    program = """
from hexr import async_hexr_llm

async def ask():
    try:
        await async_hexr_llm(provider="openai", model="gpt-4o", prompt="Why?", vault=AsyncVaultClient(role="editor", timeout=0.2))
    except HexrError as err:
        assert "within the call's timeout" in str(err)
    asyncio.get_running_loop().call_soon(issue_the_rest)
    await async_hexr_llm(provider="openai", model="gpt-4o", prompt="Why?", vault=AsyncVaultClient(role="editor"))

asyncio.run(ask())
"""
    in_new_pod(laptop, "dev/crew/main", "dev/crew/editor", program)
    assert laptop.users()[-1] == "crew/editor"


def test_only_keys_without_a_role_move_to_a_late_main(laptop: Laptop) -> None:
    program = """
keys = [key(None), key("writer")]
send(keys[0])
issue_the_rest()
print(*map(send, [key("main"), *keys]))
"""
    assert in_new_pod(laptop, "dev/crew/writer", "dev/crew/main", program) == ("200 200 200\n", "")
    assert laptop.users()[-4:] == ["crew/writer", "crew/main", "crew/main", "crew/writer"]


def test_only_takes_no_roles(laptop: Laptop) -> None:
    in_new_pod(laptop, "dev/crew/main", "dev/crew/writer", "assert 'HEXR_ROLES' not in os.environ", "--only OPENAI_API_KEY")


def test_a_lost_file_refuses_only_a_roles_hidden_keys(laptop: Laptop) -> None:
    (laptop.home / "lost.py").write_text(PRELUDE + 'print(key("writer", "REGION"), send(key(None)), key("writer"))')
    done = laptop.sh("hexrd run --as dev/crew/main,dev/crew/writer sh -c 'rm $HEXR_ROLES; python lost.py'")
    assert done.stdout.startswith("eu 200 `hexrd run` has given this role no placeholders")


def test_a_lone_role_needs_no_file(laptop: Laptop) -> None:
    child = PRELUDE + 'assert send(key("writer")) == 200'
    program = f'os.remove(os.environ["HEXR_ROLES"]); os.execlp("python", "python", "-c", {child!r})'
    in_new_pod(laptop, "dev/crew/writer", "/ns/mesh", program)
    assert laptop.users()[-1] == "crew/writer"


def test_without_its_file_a_lone_role_does_not_become_a_late_main(laptop: Laptop) -> None:
    child = f"""{PRELUDE}
import time
of_writer = key("writer")
issue_the_rest()
while "main cannot use hidden keys" not in open("said").read():
    time.sleep(0.05)
assert send(of_writer) == 200
"""
    program = f'os.remove(os.environ["HEXR_ROLES"]); os.execlp("python", "python", "-c", {child!r})'
    in_new_pod(laptop, "dev/crew/writer", "dev/crew/main", program)
    assert laptop.users()[-1] == "crew/writer"


def test_a_lone_main_keeps_the_placeholders_of_its_start_script(laptop: Laptop) -> None:
    child = PRELUDE + 'assert key(None, "SPARE") == "hexr~SPARE"'
    in_new_pod(laptop, "dev/crew/main", "/ns/mesh", f'os.execlp("env", "env", "KEY=hexr~SPARE", "python", "-c", {child!r})')


def test_a_lone_role_stays_itself_with_a_reassigned_variable(laptop: Laptop) -> None:
    check = 'assert hexr_agent("crew", "dev", "editor")(variable)("OPENAI_API_KEY") == key("editor", "GITHUB_TOKEN")'
    child = f"{PRELUDE}from hexr._roles.placeholders import variable; {check}"
    program = f'os.environ["OPENAI_API_KEY"] = os.environ["GITHUB_TOKEN"]; os.execlp("python", "python", "-c", {child!r})'
    in_new_pod(laptop, "dev/crew/editor", "/ns/mesh", program)


def test_a_child_that_may_not_read_the_file_uses_the_environment(laptop: Laptop) -> None:
    """That is how the file looks to another user. Root needs to give up its right to read everything."""
    (laptop.home / "other.py").write_text(PRELUDE + 'print(send(key("writer")))')
    unprivileged = "setpriv --bounding-set -all --inh-caps -all" if os.getuid() == 0 else ""
    script = f"chmod 0 $HEXR_ROLES; {unprivileged} python other.py"
    assert laptop.sh(f"hexrd run --as dev/crew/main,dev/crew/writer sh -c '{script}'").stdout == "200\n"
    assert laptop.users()[-1] == "crew/main"
