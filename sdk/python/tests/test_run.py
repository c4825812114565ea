"""What `hexrd run` withholds from a program: the secrets of other roles, and those that --only does not name."""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Iterator

import pytest

from .laptop import Laptop, open_laptop

# Sends each argument as a key, and prints the broker's verdict.
SEND = """
import os, sys, urllib.error, urllib.request

def send(key):
    request = urllib.request.Request(os.environ["OPENAI_BASE_URL"] + "/chat/completions", b"{}", {"Authorization": f"Bearer {key}"})
    try:
        return urllib.request.urlopen(request).status
    except urllib.error.HTTPError as err:
        return err.headers["Hexr-Broker"]

if __name__ == "__main__":
    print(*map(send, sys.argv[1:]))
"""

CREW = """
import json, os
from hexr import VaultClient, hexr_agent, hexr_llm, vault
from send import send

key = vault.provider("OPENAI_API_KEY")
assert vault.get("REGION") == "eu" and vault.list() == ["REGION", "SPARE"]  # outside the roles

@vault.secrets_batch("OPENAI_API_KEY")
def work(OPENAI_API_KEY):
    hexr_llm(provider="openai", model="gpt-4o", prompt="Why?")
    assert send(key()) == 200 and key() == OPENAI_API_KEY and key() not in str(os.environ)
    return VaultClient(), key()

first, its_key = hexr_agent("crew", "dev", "writer2")(work)()
hexr_agent("crew", "dev", "writer")(work)()
assert first.provider("OPENAI_API_KEY")() == its_key
hexr_llm(provider="openai", model="gpt-4o", prompt="Why?", vault=first)
print(json.dumps(dict(os.environ)))
"""

ROLES = "hexrd run --as dev/crew/writer2,dev/crew/writer"  # one name is a prefix of the other
ISSUED = "hexrd dev exec dev/crew/writer2,dev/crew/writer -- hexrd run"  # the Workload API decides, as in production
OUTSIDE_DEV = "env -u HEXR_DEV_DIR HEXR_BROKER=/nonexistent hexrd run"


@pytest.fixture(scope="module")
def laptop(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Laptop]:
    with open_laptop(tmp_path_factory.mktemp("home")) as opened:
        (opened.home / "send.py").write_text(SEND)
        (opened.home / "crew.py").write_text(CREW)
        for role in ("writer", "writer2"):
            opened.put(f"crew/{role}", "OPENAI_API_KEY", f"sk-key-of-{role}", "--broker openai")
            opened.put(f"crew/{role}", "NOTES", f"private-to-{role}")
        opened.put("crew/writer2", "DRAFTS", "private-drafts")
        opened.put("crew/writer", "keys/github", "ghp-key-of-writer", "--broker github")
        opened.put("crew/*", "REGION", "eu")
        opened.put("crew/*", "SPARE", "sk-key-of-all", "--broker openai")
        yield opened


def test_declared_roles_use_their_own_keys(laptop: Laptop) -> None:
    done = laptop.sh("DRAFTS=private-in-the-shell hexrd run -- python crew.py")
    assert json.loads(done.stdout)["REGION"] == "eu"
    assert not re.search("private-|key-of|hexr~keys~github", done.stdout)
    assert "do not share them: DRAFTS, NOTES" in done.stderr
    order = ["writer2", "writer2", "writer", "writer", "writer2"]
    assert [key for key, _ in laptop.received[-5:]] == [f"sk-key-of-{role}" for role in order]
    assert laptop.users()[-5:] == [f"crew/{role}" for role in order]


IN_DOUBT = """
import threading, pytest
from hexr import IdentityError, VaultClient, hexr_agent, hexr_llm, vault
from send import send

def only_shared(client):
    ask = lambda: hexr_llm(provider="openai", model="gpt-4o", prompt="Why?", vault=client)
    for use in (ask, client.provider("OPENAI_API_KEY"), client.provider("keys/github")):
        pytest.raises(IdentityError, use).match("belongs to a role")
    print(send(client.provider("SPARE")()))

@hexr_agent("crew", "dev", "writer")
def main(others):
    only_shared(others)
    print(send(VaultClient(role="writer2").provider("OPENAI_API_KEY")()))
    pytest.raises(IdentityError, VaultClient(role="editor").provider("SPARE"))
    thread = threading.Thread(target=lambda: only_shared(VaultClient()))
    thread.start()
    thread.join()

main(hexr_agent("crew", "dev", "writer2")(vault.get_client)())
"""


@pytest.mark.long
def test_a_role_in_doubt_gets_only_shared_placeholders(laptop: Laptop) -> None:
    (laptop.home / "doubt.py").write_text(IN_DOUBT)
    done = laptop.sh("hexrd run -- python doubt.py")
    assert done.stdout == "200\n" * 3, done.stderr
    assert [key for key, _ in laptop.received[-3:]] == ["sk-key-of-all", "sk-key-of-writer2", "sk-key-of-all"]
    assert laptop.users()[-3:] == ["crew/writer", "crew/writer2", "crew/main"]


def test_a_call_without_a_role_needs_a_shared_key(laptop: Laptop) -> None:
    send = "python send.py hexr~SPARE hexr~OPENAI_API_KEY hexr~OPENAI_API_KEY~~writer"
    assert laptop.sh(f"{ROLES} {send}").stdout == "200 NO_ROLE NO_ROLE\n"
    assert laptop.users()[-1] == "crew/main"

    without_main = laptop.sh(f"{ISSUED} {send}")
    assert without_main.stdout == "200 NO_ROLE NO_ROLE\n"
    assert "audited as /agent/dev/crew/writer2" in without_main.stderr
    assert laptop.users()[-1] == "crew/writer2"


def test_a_key_put_for_main_during_a_run_is_not_shared(laptop: Laptop) -> None:
    laptop.put("late/*", "KEY", "sk-key-of-all", "--broker openai")
    put = "hexrd dev exec /hexr/provisioner/dev/ann -- hexrd put KEY --scope spiffe://hexr.cloud/agent/dev/late/main"
    script = f"echo sk-key-of-main | {put} && python send.py hexr~KEY"
    assert laptop.sh(f"hexrd run --as dev/late/main,dev/late/writer sh -c '{script}'").stdout.endswith("200\n")
    assert laptop.received[-1][0] == "sk-key-of-all"


def test_no_flag_shares_a_roles_secret(laptop: Laptop) -> None:
    flags = ["--env X=DRAFTS", "--env X=NOTES", "--only REGION", "--cloud aws"]
    for flag in flags + ["--file /dev/shm/hexrd-drafts=DRAFTS"] * (sys.platform == "linux"):
        assert "roles" in laptop.sh(f"{ISSUED} {flag} true", status=2).stderr.splitlines()[-1]


def test_outside_the_dev_cluster_only_the_same_agent_counts(laptop: Laptop) -> None:
    run = f"-- {OUTSIDE_DEV} --env X=DRAFTS printenv X"
    assert "do not share" in laptop.sh(f"hexrd dev exec dev/crew/writer2,dev/crew/writer {run}", status=2).stderr
    assert laptop.sh(f"hexrd dev exec dev/crew/writer2,dev/other,/ns/mesh {run}").stdout == "private-drafts\n"


def test_a_block_stops_only_the_programs_of_that_agent(laptop: Laptop) -> None:
    for blocked, status in {"dev/stranger/main": 0, "dev/crew/rogue": 4}.items():
        laptop.sh(f"hexrd dev exec /hexr/operator/ann -- hexrd block spiffe://hexr.cloud/agent/{blocked}")
        laptop.sh(f"hexrd dev exec dev/crew/writer,{blocked} -- {OUTSIDE_DEV} true", status=status)


@pytest.mark.parametrize(
    "run",
    [
        "NOTES=private-in-the-shell hexrd run --as dev/crew/writer",
        "hexrd run --as dev/crew/writer2 --proxy --env X=DRAFTS -- hexrd run --as dev/crew/writer",
        f"hexrd dev exec dev/crew/writer -- {OUTSIDE_DEV} --proxy=false",
    ],
)
def test_only_withholds_the_rest(laptop: Laptop, run: str) -> None:
    env = laptop.sh(f"EDITOR=vi {run} --only REGION,GH_TOKEN env").stdout
    assert {"REGION=eu", "GH_TOKEN=hexr~keys~github", "EDITOR=vi"} <= set(env.splitlines())
    assert not re.search("private-|OPENAI|SPARE|SPIFFE|HTTPS_PROXY|HEXR_DEV_DIR|HEXR_BROKER", env)


def test_only_refuses_other_secrets(laptop: Laptop) -> None:
    only = "hexrd run --as dev/crew/writer --only"
    sent = laptop.sh(
        f"{only} OPENAI_API_KEY python send.py hexr~OPENAI_API_KEY hexr~SPARE hexr~SPARE~~ 'hexr~OPENAI_API_KEY hexr~SPARE'"
    )
    assert sent.stdout == "200 OTHER_SECRET NO_ROLE OTHER_SECRET\n"
    assert "no identity" in laptop.sh(f"{only} REGION hexrd get NOTES", status=2).stderr
    assert "sk-pasted" not in laptop.sh(f"{only} sk-pasted true", status=3).stderr
    laptop.sh(f"{only} '' true", status=2)


def test_only_warns_of_a_key_without_its_server(laptop: Laptop) -> None:
    laptop.put("gateway/*", "OPENAI_API_KEY", "sk-of-the-gateway", "--broker none")
    laptop.put("gateway/*", "OPENAI_BASE_URL", "http://127.0.0.1/v1")
    assert "without OPENAI_BASE_URL" in laptop.sh("hexrd run --as dev/gateway --only OPENAI_API_KEY true").stderr
