"""Production without SPIRE, as docs/login.md describes it. The last test takes the cluster apart."""

import json
import ssl
from typing import Any
from urllib.parse import urlencode
from urllib.request import HTTPSHandler, ProxyHandler, Request, build_opener

from shell import LIMIT, Shell

AGENT = '"$PYTHON" "$HERE/agent.py"'
DENIED, UNAUTHENTICATED = 4, 7
GITHUB = {
    "sub": "repo:acme/app:environment:prod",
    "repository": "acme/app",
    "repository_id": "456",
    "repository_owner_id": "123",
    "event_name": "push",
    "ref": "refs/heads/main",
    "environment": "prod",
}
GITLAB = {
    "sub": "project_path:acme/app:ref_type:branch:ref:main",
    "namespace_id": "72",
    "project_id": "20",
    "job_project_id": "20",
    "pipeline_source": "push",
    "ref": "main",
    "ref_path": "refs/heads/main",
    "ref_protected": "true",
}


def ask_issuer(sh: Shell, path: str) -> Any:
    web = build_opener(ProxyHandler({}), HTTPSHandler(context=ssl.create_default_context(cafile=sh.directory / "tls.pem")))
    with web.open(Request(f"https://{sh.env['CI']}{path}", headers={"Authorization": "Bearer job"})) as response:
        return json.load(response)


def with_token(sh: Shell, audience: str, claims: dict[str, str]) -> str:
    token = ask_issuer(sh, "/job?" + urlencode({"audience": audience, "claims": json.dumps(claims)}))["value"]
    (sh.directory / "job-token").write_text(token)
    return "HEXR_OIDC_TOKEN_FILE=job-token"


def test_certificate_files(sh: Shell) -> None:
    sh("hexrd cert issue acme/bot --name bot && hexrd cert issue /hexr/broker/acme/vm --name vm")
    files = "HEXR_CERT_FILE=bot/cert.pem HEXR_KEY_FILE=bot/key.pem"
    assert sh(f"""{files} "$PYTHON" -c 'import hexr; print(hexr.VaultClient().get("db/url"))'""") == "plain\n"
    sh("hexrd broker --check --listen ./vm.sock", code=6)
    sh.start("vm", "hexrd broker --cert vm/cert.pem --key vm/key.pem --listen ./vm.sock $UPSTREAM")
    sh.wait_for("hexrd broker --check --listen ./vm.sock")
    assert sh(f"echo | hexrd run --cert bot/cert.pem --key bot/key.pem --broker ./vm.sock -- {AGENT}") == "plain brokered\n"
    sh(f"{files} hexrd jwt --audience spiffe://test.example/hexr/broker/other/vm", code=DENIED)


def test_kubernetes(sh: Shell) -> None:
    assert sh(f"echo | HEXR_OIDC_TOKEN_FILE=token hexrd run --bundle ca.pem -- {AGENT}") == "plain brokered\n"
    assert not list(sh.directory.glob("hexrd-*/api"))
    assert "audience" in sh("HEXR_OIDC_TOKEN_FILE=other hexrd whoami", code=UNAUTHENTICATED)
    assert "--issuer-token" in sh("hexrd $SYNC oidc sync --once --issuer-ca tls.pem", code=1)
    assert "oidc/k8s/ns/acme/sa/bot" in sh("HEXR_OIDC_TOKEN_FILE=token hexrd whoami")  # the old keys stay


def test_the_examples_run_unchanged_in_a_pod(sh: Shell) -> None:
    sh("kubectl -n acme create serviceaccount helpdesk")
    sh("kubectl -n acme create token helpdesk --audience hexrd://test.example > example-token")
    sh('(cat "$HERE/../../sdk/python/examples/store_and_get.py"; echo "main()") > example.py')
    sh('HEXR_OIDC_TOKEN_FILE=example-token hexrd run -- "$PYTHON" example.py')
    assert len(bytes.fromhex(sh("HEXR_OIDC_TOKEN_FILE=example-token hexrd get CRM_SIGNING_KEY"))) == 32


def test_github(sh: Shell) -> None:
    def job(**claims: str) -> str:
        url = "https://$CI/job?" + urlencode({"claims": json.dumps(GITHUB | claims)})
        return f'SSL_CERT_FILE=tls.pem ACTIONS_ID_TOKEN_REQUEST_TOKEN=job ACTIONS_ID_TOKEN_REQUEST_URL="{url}"'

    sh("hexrd oidc add gh --kind github --owner-id 123 --issuer https://$CI --config n2/hexrd.yaml")
    assert "hexrd identity add" in sh(f"{job()} hexrd whoami", code=DENIED)
    sh("hexrd $ANN identity add spiffe://test.example/oidc/gh/456/env/prod --provisioner acme/ci")
    sh(f"printf v | {job()} hexrd put deployed --agent acme/bot")
    assert "oidc/gh/456/pr" in sh(f"{job(event_name='pull_request')} hexrd whoami", code=DENIED)
    assert "owner" in sh(f"{job(repository_owner_id='666')} hexrd whoami", code=UNAUTHENTICATED)
    ask_issuer(sh, "/rotate")
    assert "provisioner" in sh(f"{job()} hexrd whoami")  # it waits for the sync of the new key


def test_gitlab(sh: Shell) -> None:
    sh("hexrd oidc add gl --kind gitlab --owner-id 72 --issuer https://$CI --audience gl --config n1/hexrd.yaml")
    sh("hexrd $ANN identity add 'spiffe://test.example/oidc/gl/20/protected/*' --tenant acme --agent bot")
    assert sh(f"{with_token(sh, 'gl', GITLAB)} hexrd run --env URL=db/url -- printenv URL") == "plain\n"
    fork = with_token(sh, "gl", GITLAB | {"pipeline_source": "merge_request_event"})
    assert "oidc/gl/20/mr" in sh(f"{fork} hexrd whoami", code=DENIED)


def test_generic(sh: Shell) -> None:
    sh("hexrd oidc add any --kind generic --issuer https://$CI --audience any --config n1/hexrd.yaml")
    sh("hexrd $ANN identity add spiffe://test.example/oidc/any/1077 --tenant acme --agent bot")
    assert sh(f"{with_token(sh, 'any', {'sub': '1077'})} hexrd get db/url").strip() == "plain"


def test_failover_and_revocation(sh: Shell) -> None:
    pod = "HEXR_ADDR=$N3 HEXR_OIDC_TOKEN_FILE=token"  # so n3 signs these logins, like the broker's
    sh.start("agent", f"{pod} hexrd run -- {AGENT}")
    sh("hexrd cert issue acme/bot --name vm-agent")
    sh.start("vm-agent", f"hexrd run --addr $N3 --cert vm-agent/cert.pem --key vm-agent/key.pem -- {AGENT}")
    watches = {
        "watch": f"{pod} hexrd watch",
        "child-watch": f"{pod} hexrd run -- hexrd watch",
        "python-watch": f"""{pod} hexrd run -- "$PYTHON" -uc 'import hexr; [print(e.path) for e in hexr.VaultClient().watch()]'""",
    }
    for name, line in watches.items():
        sh.start(name, line)
        sh.wait_for(f"printf v | hexrd $OPS put started --agent acme/bot && grep started {name}.log")

    def everything_works(step: str) -> None:
        sh.expect("agent", "plain brokered", send=step)
        sh.expect("vm-agent", "plain brokered", send=step)
        sh(f"printf v | hexrd $OPS put {step} --agent acme/bot")
        for name in watches:
            sh.expect(name, step)

    everything_works("at-first")
    leader = json.loads(sh("""hexrd $ANN members -o json | grep '"leader"'"""))["id"]
    sh.kill(leader)
    assert sh("HEXR_OIDC_TOKEN_FILE=token hexrd get db/url").strip() == "plain"
    everything_works("after-failover")

    sh.start(leader, f"hexrd start --config {leader}/hexrd.yaml")
    sh.wait_for("hexrd $ANN members remove n3")
    everything_works("after-removal")

    sh("hexrd $ANN oidc remove k8s")
    for name in watches:
        assert sh.running[name].wait(LIMIT) != 0
        assert "issuer" in sh.log(name)
    sh("HEXR_OIDC_TOKEN_FILE=token hexrd whoami", code=UNAUTHENTICATED)
