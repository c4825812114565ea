"""Vault Agent, Spring Cloud Vault and Airflow outlive their tokens. Each logs in as a pod, and reads through an alias."""

import os
from collections.abc import Iterator

import hvac
import pytest
from shell import Shell, until


@pytest.fixture
def clients(sh: Shell) -> Iterator[None]:
    sh("hexrd $ANN settings set vault_mounts airflow,apps,secrets && hexrd $ANN settings set vault_token_ttl 20s")
    sh('printf red | hexrd $BOT put variables/color && cp "$HERE/airflow.cfg" "$HERE/spring/application.yaml" .')
    java = f'java -XX:TieredStopAtLevel=1 -Duser.home="$HOME" -cp "{os.environ["SPRING_JARS"]}/*"'
    commands = {
        "pod-agent": 'vault agent -config "$HERE/agent_pod.hcl"',
        "spring": f'{java} "$HERE/spring/Reader.java"',
        "airflow": 'AIRFLOW_HOME="$HOME" "$PYTHON" "$HERE/airflow_reader.py"',
    }
    for name, command in commands.items():
        sh.start(name, command)
    yield
    for name in commands:
        sh.kill(name)
        print(f"--- {name}\n{sh.log(name)[-3000:]}")
    sh("hexrd $ANN settings set vault_token_ttl 0")


def outlast_tokens(sh: Shell) -> None:
    """Waits until a new token has expired, and with it all that the clients hold now."""
    client = hvac.Client(sh.env["VAULT_ADDR"], token="", verify=str(sh.directory / "ca.pem"))
    client.session.trust_env = False
    client.auth.kubernetes.login("any", (sh.directory / "token").read_text())
    until("the token to expire", lambda: not client.is_authenticated())


@pytest.mark.usefixtures("clients")
def test_clients_outlive_two_expiries(sh: Shell) -> None:
    sh.expect("spring", "read red")
    sh.expect("airflow", "read red")
    sh.wait_for("grep red color")
    for color in ("green", "blue"):
        outlast_tokens(sh)
        sh(f"printf {color} | hexrd $BOT put variables/color")
        sh.expect("spring", f"read {color}", send="again")
        sh.expect("airflow", f"read {color}", send="again")
        sh.wait_for(f"grep {color} color")
