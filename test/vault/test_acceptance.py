"""The vault command, Vault Agent, hvac and OpenTofu against each node, and again after the leader was killed."""

import json

from shell import Shell, until

LOGIN = "vault login -method=cert -client-cert=bot/cert.pem -client-key=bot/key.pem"


def command_line(sh: Shell) -> None:
    sh(LOGIN)
    assert sh("vault kv put secret/a/k value=one >&2 && hexrd $BOT get a/k").strip() == "one"
    assert "check-and-set parameter did not match" in sh("vault kv put -cas=0 secret/a/k value=two", code=2)
    version = sh("vault kv patch -field=version secret/a/k user=bot").strip()
    assert sh("vault kv list secret/a").split() == ["Keys", "----", "k"]
    sh("vault kv delete secret/a/k")
    assert json.loads(sh("vault kv get -format=json secret/a/k"))["data"]["metadata"]["deletion_time"]
    assert "vault kv undelete -versions=N MOUNT/PATH" in sh("hexrd $BOT get a/k", code=3)
    for command in ("list --deleted a/", "describe a/k", "versions a/k"):
        assert sh(f"hexrd $BOT {command}").count("deleted through Vault's API") == 1
    sh(f"vault kv undelete -versions={version} secret/a/k")
    assert json.loads(sh("hexrd $BOT get a/k")) == {"user": "bot", "value": "one"}
    assert "'keys': ['k']" in sh(""""$PYTHON" -c 'import hvac; print(hvac.Client().secrets.kv.v2.list_secrets("a"))'""")
    pod = sh("vault write -field=token auth/kubernetes/login role=any jwt=@token")
    assert sh(f"VAULT_TOKEN={pod} vault kv get -field=value secret/a/k") == "one"
    sh("hexrd $ANN block agent/acme/bot")
    assert "Code: 403" in sh("vault kv get secret/a/k", code=2)
    sh("hexrd $ANN unblock agent/acme/bot && vault kv metadata delete secret/a/k")


def agent(sh: Shell) -> None:
    """The first token expires with a short-lived certificate."""
    sh("rm -f rendered agent-token && printf before | hexrd $BOT put rendered && hexrd cert renew brief --ttl 4s")
    sh.start("agent", 'vault agent -config "$HERE/agent.hcl"')
    sh.wait_for("grep before rendered && cp agent-token first-token || ! hexrd cert renew brief --ttl 4s")
    sh("hexrd cert renew brief --ttl 1h")
    until(
        "the first token to expire",
        lambda: "invalid token" in sh.attempt("VAULT_TOKEN=$(cat first-token) vault token lookup").stderr,
    )
    sh("printf after | hexrd $BOT put rendered")
    sh.wait_for("grep after rendered")
    sh.kill("agent")


def tofu(sh: Shell) -> None:
    sh("rm -f .vault-token && tofu apply -auto-approve")
    assert sh("hexrd $BOT get tofu/key").strip() == "provisioned"
    sh("tofu destroy -auto-approve")
    assert "tofu/key" not in sh("hexrd $BOT list --deleted")


def move_in(sh: Shell) -> None:
    sh("env $REAL hexrd $OPS import --from vault secret/ --agent acme/bot")
    assert sh("hexrd $BOT get imported/k").strip() == "moved"
    provisioner = "VAULT_CLIENT_CERT=ops/cert.pem VAULT_CLIENT_KEY=ops/key.pem"
    sh(f"{provisioner} vault kv metadata delete -mount=agent/acme/bot imported/k")


def at_each_node(sh: Shell, nodes: set[str]) -> None:
    before = sh.env
    for node in sorted(nodes):
        address = sh.env[node.upper()]
        sh.env = before | {"VAULT_ADDR": f"https://{address}", "HEXR_ADDR": address}
        sh.wait_for("hexrd $BOT list")
        for commands in (command_line, agent, tofu, move_in):
            commands(sh)
    sh.env = before


def test_each_node_and_failover(sh: Shell) -> None:
    sh("hexrd cert issue acme/bot --name brief")
    sh('cp "$HERE/main.tf" . && tofu init -plugin-dir "$(dirname "$(command -v tofu)")/../plugins"')  # asks no registry
    sh("tofu apply -auto-approve -var value=old && tofu plan -detailed-exitcode -var value=old")  # the next apply updates it
    nodes = {"n1", "n2", "n3"}
    at_each_node(sh, nodes)

    leader = json.loads(sh("""hexrd $ANN members -o json | grep '"leader"'"""))["id"]
    token = sh(f"{LOGIN} -token-only -address https://${leader.upper()}")
    sh.kill(leader)
    at_each_node(sh, nodes - {leader})

    sh.start(leader, f"hexrd start --config {leader}/hexrd.yaml")
    for node in nodes:  # a token outlives the process that signed it
        sh.wait_for(f"VAULT_TOKEN={token} vault kv get -address https://${node.upper()} secret/rendered")
