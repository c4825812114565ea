"""Runs the commands of docs/machines.md and docs/deploy-agent.md, and checks what they promise."""

import re

from conftest import BILLING_KEY, KEYS, NODE_ROLE, assignments, boot, destroy, power_off
from guide import commands, fenced, follow
from reader import Reader
from shell import Shell

RUN = commands("Check what the agent gets")[0].split(" -- ")[0]
ANN = "cd ann && export HOME=$PWD && unset HEXR_CONTEXT && "
ON_A_TERMINAL = '"$PYTHON" "$HERE/sayyes.py" '
DENIED, UNAVAILABLE = 4, 6
CA_KEY = "--ca-key $HOME/offline/ca.key"
INSTALLED = (
    {f"node{n}": f"machines/node{n}/etc/hexrd" for n in range(1, 5)}
    | {service: f"machines/node1/etc/hexrd-{service}" for service in ("backup", "archive", "keysync")}
    | {"broker": "machines/apps/etc/hexrd-broker"}
    | {role: f"machines/apps/home/crew/{role}" for role in ("researcher", "writer")}
)


def assert_the_agent_worked(output):
    *_, first, denied, second, key = output.splitlines()
    assert (first, denied, second) == ("brokered", "denied", "brokered")
    assert re.fullmatch(r"80 \S*hexr~\S+", key)


def assert_the_keys_are_hidden_and_work(output: str) -> None:
    assert re.findall(r"(?m)^(\w+) \S*hexr~\1 200$", output) == list(KEYS)


def assert_all_are_installed(sh):
    for name, installed in INSTALLED.items():
        sh(f"cmp {name}/cert.pem {installed}/cert.pem && cmp ca.pem {installed}/ca.pem && ! ls {name}/key.pem")


def test_cluster_and_services(sh):
    sh("mkdir offline")
    follow(sh, "Create the certificates")
    sh("sed -i.chosen /^unseal/d node1/hexrd.yaml")
    assert '"unseal" in node1/hexrd.yaml' in sh("hexrd install node1 --ssh root@node1", code=2)
    sh("test ! -e machines/node1/etc/hexrd && mv node1/hexrd.yaml.chosen node1/hexrd.yaml")
    assert "warning" not in follow(sh, "Start the cluster")
    sh.env["HEXR_CONTEXT"] = "prod"
    (sh.directory / "recovery").write_text(follow(sh, "Create a recovery key"))
    assert re.search("archive +none", sh("hexrd status"))
    assert "set audit_keep to 90d" in follow(sh, "Services")
    assert re.search("audit_keep +2160h", sh("hexrd settings get"))
    sh.wait_for("hexrd status | grep -cE '^(backup|archive) .* old$' | grep 2")
    follow(sh, "Logins")
    sh.wait_for("hexrd status > status && ! grep WARNING status")
    follow(sh, "Finish")


def test_the_shares_open_a_backup(sh: Shell) -> None:
    backup = "$(ls machines/node1/var/lib/hexrd-backup/*.backup | head -1)"
    sh(f"grep -m 3 ^hexrd-recovery-share recovery | hexrd backup verify {backup} --shares -")


def test_the_agent_cannot_read_the_brokers_key(sh: Shell) -> None:
    follow(sh, "Install a broker")
    assert "Permission denied" in sh("ssh crew@apps cat /etc/hexrd-broker/key.pem", code=1)


def test_changing_a_service(sh):
    install = "hexrd install broker --ssh root@apps"
    assert "unknown flag" in sh(f"{install} -- broker --privat x", code=2)
    assert "journalctl -u hexrd@broker" in sh(install + " -- broker --private '%i ${USER}'", code=1)
    assert "private" not in sh("cat broker/installed.yaml")
    sh.wait_for("ssh root@apps journalctl -u hexrd@broker | grep -F '%i ${USER}'")
    assert "command.conf" in sh(f"{install} --dry-run -- broker")
    sh("ssh root@apps systemctl cat hexrd@broker | grep -e --private")
    sh(f"echo HEXRD_PRIVATE=10.0.0.1/32 > broker/env && {install} -- broker && rm broker/env")
    sh("ssh root@apps hexrd install /etc/hexrd-broker -- broker")


def test_another_kind_of_command_leaves_the_archive_alone(sh):
    assert "To run both" in sh("hexrd install archive --ssh root@node1 -- audit witness --every 10m", code=2)


def test_installing_the_archiver_again_keeps_an_operators_choice(sh: Shell) -> None:
    sh("hexrd settings set audit_keep 0s")
    (install,) = (command for command in commands("Services") if "install archive" in command)
    (advice,) = re.findall("audit_keep is 0s.*`(.*)`", sh(install))
    assert re.search("audit_keep +2160h", sh(advice))


def test_a_service_keeps_its_credentials_private(sh):
    install = "ssh root@apps hexrd install /etc/hexrd-broker"
    sh("ssh root@apps ln -s /etc/shadow /etc/hexrd-broker/link")
    assert "owner can't read" in sh(f"{install} --name copy -- broker", code=2)
    sh("hexrd install broker --ssh root@apps -- broker --upstream-proxy http://ann:hunter2@apps:3128")
    assert "hunter2" not in sh("cat broker/*")
    assert "login was not recorded" in sh("hexrd install broker --ssh root@node2 --replace", code=2)
    process = "/proc/$(systemctl show --value -p MainPID hexrd@broker)"
    assert "HEXRD_UPSTREAM_PROXY=http://ann:hunter2@apps:3128" in sh(f"ssh root@apps 'cat {process}/environ'").split("\0")
    readable = "$(find /etc/systemd/system -type f -perm -o=r)"
    assert "hunter2" not in sh(f"ssh root@apps 'systemctl show hexrd@broker; cat {process}/cmdline {readable}'")
    with (sh.directory / "machines/apps/etc/hexrd-broker/env").open("a") as env:
        env.write("export TOKEN='hunter2\nexport B=$HOME'\n")
    sh("hexrd install broker --ssh root@apps -- broker")
    environment = sh(f"ssh root@apps 'cat {process}/environ'")
    assert "HEXRD_UPSTREAM_PROXY" not in environment
    assert "TOKEN=hunter2\nexport B=$HOME" in environment.split("\0")
    assert "hunter2" not in sh("ssh root@apps journalctl --all")


def test_a_colleague_stores_keys_for_two_roles(sh):
    sh(f"mkdir -p ann/crew && cp ca.pem ann && printf '%s\\n' {assignments(KEYS)} PORT=80 > ann/crew/.env")
    sh(ANN + "cd crew && hexrd run --import .env -- true")
    (sh.directory / ".env.example").write_text(fenced("Prepare the project", "dotenv"))
    sh('scp .env.example "$HERE/crew.py" "$HERE/calls.py" crew@apps:')
    follow(sh, "Store the keys", ANN + ON_A_TERMINAL)
    sh(ANN + "hexrd dev stop")
    follow(sh, "Give the agent its identity")
    assert_the_agent_worked(sh(f"{RUN} -- python crew.py"))
    assert "acme.com" in sh(ANN + "hexrd --context prod audit query --operation put")


def test_the_agent_gets_placeholders_and_each_service_its_key(sh: Shell) -> None:
    follow(sh, "Check what the agent gets")
    assert_the_keys_are_hidden_and_work(sh(f"{RUN} -- python calls.py"))
    environment = sh(f"{RUN} -- env")
    for name, key in KEYS.items():
        assert key not in environment
        sh(f"{RUN} -- hexrd get {name}", code=DENIED)
    follow(sh, "Check the audit log", ANN)


def test_an_internal_api_needs_private(sh: Shell) -> None:
    file = fenced("Hide an internal API's key", "dotenv").replace("...", BILLING_KEY)
    (sh.directory / "ann/.env.production").write_text(file)
    follow(sh, "Give production its own keys", ANN)
    follow(sh, "Store the keys without a sign-in")
    assert "BILLING_API_KEY" in sh("hexrd --context deploy list --agent acme/crew")
    sh("hexrd context remove deploy && rm -r deploy ann/.env.production")
    call = f"{RUN} -- curl -s -w %{{http_code}} --oauth2-bearer hexr~BILLING_API_KEY https://billing.acme.com/"
    sh("ssh root@apps rm /etc/hexrd-broker/env && ssh root@apps systemctl restart hexrd@broker")  # it allowed the stand-ins
    sh.wait_for("ssh crew@apps hexrd broker --check")
    assert "PRIVATE_ADDRESS" in sh(call)
    follow(sh, "Hide an internal API's key")
    assert sh(call).endswith("200")


def test_a_broker_on_another_machine(sh: Shell) -> None:
    sh(f"hexrd cert issue /hexr/broker/acme/node3 --name shared {CA_KEY}")
    sh(f"hexrd install shared --ssh root@node3 {CA_KEY} -- broker --listen-tls :7444 --private 10.0.0.1/32")
    remote = RUN.replace("/run/hexrd-broker/broker.sock", "tls://node3:7444").replace("--proxy=only", "")
    assert_the_keys_are_hidden_and_work(sh(f"{remote} -- python calls.py"))
    sh("ssh root@node3 systemctl disable --now hexrd@broker && rm -r shared")


def test_a_changed_key_stays_hidden(sh: Shell) -> None:
    assert "version 2" in follow(sh, "Change a key", ANN + "printf %s $REAL_KEY | ")
    assert_the_keys_are_hidden_and_work(sh(f"{RUN} -- python calls.py"))


def test_the_agent_runs_as_a_service(sh):
    unit = fenced("Run the agent as a service", "ini")
    python = sh("ssh crew@apps command -v python").strip()
    (sh.directory / "crew.service").write_text(unit.replace("-- python", f"-- {python}"))
    sh("ssh root@apps systemctl stop hexrd@broker")  # both start together, as at boot
    follow(sh, "Run the agent as a service")
    journal = "ssh root@apps journalctl -o cat _UID=1000"
    sh.wait_for(f"{journal} | grep '^80 '")
    assert_the_agent_worked(sh(journal))
    sh("ssh root@apps 'sed -i s/crew.py/calls.py/ /etc/systemd/system/crew.service && systemctl daemon-reload'")
    sh("ssh root@apps systemctl restart crew")
    sh.wait_for(f"{journal} | grep -E '^(TAVILY_API_KEY|Traceback)'")
    assert_the_keys_are_hidden_and_work(sh(journal))


def test_an_agent_outlasts_an_outage(sh: Shell) -> None:
    call = "curl -si --oauth2-bearer $TAVILY_API_KEY https://api.tavily.com/usage -w '\\nstatus %{http_code}\\n'"
    (sh.directory / "ask.sh").write_text(f"echo ready; while read -r _; do {call}; done\n")
    sh("scp ask.sh crew@apps:")
    sh.start("agent", f"{RUN} -- sh ask.sh")
    sh.expect("agent", "ready")

    sh("ssh root@node1 systemctl stop hexrd && ssh root@node2 systemctl stop hexrd")
    sh.expect("agent", "status 503", send="ask")
    assert re.search(r"(?im)^retry-after: 1$", sh.log("agent"))
    assert re.search(r"(?im)^hexr-broker: ", sh.log("agent"))
    sh(f"{RUN} -- true", code=UNAVAILABLE)

    sh("ssh root@node1 systemctl start hexrd && ssh root@node2 systemctl start hexrd")
    sh.wait_for("hexrd status | grep '1 more of 3'")
    sh.expect("agent", "status 200", send="ask")
    sh.kill("agent")


def test_a_fourth_node_and_no_keys_left(sh):
    assert "unseals with awskms:" in follow(sh, "Add a node")
    sh.wait_for("hexrd status | grep 'more of 4'")
    assert "WARNING" not in sh("hexrd status")
    assert sh("ls */key.pem; find machines/*/root -type f") == "admin/key.pem\n"


def test_renewal(sh):
    unchanged = "ssh root@node1 systemctl show -p MainPID hexrd && sha256sum machines/*/var/lib/hexrd/node-key "
    unchanged += " ".join(f"{installed}/key.pem" for installed in INSTALLED.values())
    before, certificates = sh(unchanged), set(sh("sha256sum */cert.pem").splitlines())
    sh("mv admin offline")
    advice = re.search("hexrd cert renew /PATH/TO/admin.*", follow(sh, "Renew"))[0]
    sh(advice.replace("/PATH/TO", "$HOME/offline") + " && mv offline/admin .")
    renewed = set(sh("sha256sum */cert.pem").splitlines()) - certificates
    assert {line.split()[1] for line in renewed} == {f"{name}/cert.pem" for name in ("broker", "researcher", "writer")}
    assert_all_are_installed(sh)

    sh(f"hexrd cert renew --ttl 365d {CA_KEY}")  # as in a cluster that was installed with the defaults of 0.10.0
    sh.wait_for("ssh root@node1 journalctl -u hexrd | grep 'identity files reloaded'")
    admin = Reader(sh, sh.directory)
    admin.follow("plan.md", "Certificate lifetimes")
    admin.follow("operations.md", "Use idle certificates once")
    lasts_nine_years = f"openssl x509 -noout -checkend {9 * 365 * 86400} -in"
    sh(f"{lasts_nine_years} node3/cert.pem && {lasts_nine_years} backup/cert.pem && ! {lasts_nine_years} writer/cert.pem")
    assert_all_are_installed(sh)
    assert sh(unchanged) == before


def test_a_renewal_leaves_stopped_units_stopped(sh: Shell) -> None:
    sh("ssh root@node1 systemctl disable --now hexrd@keysync && ssh root@node4 systemctl stop hexrd")
    report = sh(f"hexrd cert renew keysync node4 --ttl 400d {CA_KEY} 2>&1")
    assert_all_are_installed(sh)
    sh("ssh root@node1 '! systemctl is-enabled hexrd@keysync && systemctl enable hexrd@keysync'")
    stopped = re.findall(r"on (\S+): note: .*`(systemctl start (.*))`", report)
    assert {host for host, _, _ in stopped} == {"root@node1", "root@node4"}
    for host, advice, unit in stopped:
        sh(f"ssh {host} '! systemctl is-active {unit} && {advice}'")
    sh.wait_for("hexrd status | grep '1 more of 4'")


def test_a_cloud_image_names_its_user(sh: Shell) -> None:
    keys = sh.directory / "machines/node4/etc/ssh/authorized_keys"
    key = keys.read_text()
    keys.write_text(f"""command="echo 'Please login as the user \\"ops\\".\a';echo;exit 142" {key}""")
    refusal = sh("hexrd install node4 --ssh root@node4", code=1)
    keys.write_text(key)
    assert 'Please login as the user "ops".' in refusal
    assert "\a" not in refusal


def test_another_key_needs_replace_and_can_be_undone(sh):
    files = "ssh root@node2 'sha256sum /etc/hexrd/*'"
    before = sh(files)
    sh("ssh root@node2 rm -r /etc/hexrd.replaced")
    sh("hexrd cert init prod.example --nodes node2 --unseal tpm: --dir other && scp -r other/node2 root@node2:")
    assert "another CA" in sh("ssh root@node2 hexrd install node2", code=2)
    assert sh(files) == before
    sh("ssh root@node2 hexrd install node2 --replace")
    assert sh(files) != before
    sh("ssh root@node2 'hexrd install /etc/hexrd.replaced/* --replace'")
    assert sh(files) == before
    sh.wait_for("hexrd status | grep '1 more of 4'")
    replaced = sh("ssh root@node1 'ls -d /etc/hexrd.replaced/hexrd-backup-*'").split()[0]
    assert "is older" in sh(f"ssh root@node1 hexrd install {replaced}", code=2)


def test_node1_dies_and_is_replaced(sh):
    settings = "cat machines/node1/etc/systemd/system/hexrd@*.d/10-command.conf"
    before = sh(settings)
    power_off(sh, "node1")
    sh("mkdir stolen && cp -a machines/node1/etc machines/node1/var stolen")
    destroy(sh, "node1")
    report = sh(f"hexrd cert renew {CA_KEY}", code=1)
    assert re.findall(r"(\w+) on root@node1: ssh could not reach", report) == ["archive", "backup", "keysync", "node1"]
    boot(sh, "node1")
    assert "Host key verification failed" in sh(f"hexrd install --ssh root@node1 {CA_KEY}", code=1)
    follow(sh, "Replace a dead machine")
    sh.wait_for("ssh root@node1 test -e /var/lib/hexrd/join-peers && hexrd status | grep '1 more of 4'")
    sh("hexrd settings get --addr node1:7443")
    assert sh(settings) == before
    assert_all_are_installed(sh)
    assert_the_agent_worked(sh(f"{RUN} -- python crew.py"))


def test_the_dead_nodes_files_open_only_with_the_kms(sh: Shell) -> None:
    read = '"$HERE/../harness/read-disk.sh" node1 stolen/var/lib/hexrd stolen/etc/hexrd acme/crew PORT'
    assert "AccessDenied" in sh(f"{assignments(NODE_ROLE)} AWS_ACCESS_KEY_ID=other {read}", code=1)
    assert sh(f"{assignments(NODE_ROLE)} {read}") == "80"


def test_no_node_has_a_key_file(sh: Shell) -> None:
    for n in range(1, 5):
        assert set(re.findall(r"(?m)^\w+", sh(f"ssh root@node{n} hexrd unseal list"))) == {"awskms", "recovery"}
    assert sh("find machines/*/etc -name wrapper.key") == ""
    assert "key file" not in sh("hexrd status")


def test_a_renewal_says_how_to_restore_a_deleted_directory(sh):
    sh("ssh crew@apps rm -r writer")
    sh(re.search("`(hexrd install .*)`", sh(f"hexrd cert renew writer {CA_KEY}", code=1))[1])
    assert_all_are_installed(sh)


def test_a_moved_node_is_not_renewed_on_its_old_host(sh):
    advice = re.search("`(hexrd install .*)`", sh(f"hexrd cert renew node3 --advertise node3 {CA_KEY} 2>&1"))[1]
    sh(f"! cmp node3/cert.pem {INSTALLED['node3']}/cert.pem")
    sh(advice.replace("HOST", "root@node3"))
    assert_all_are_installed(sh)


def test_a_copied_directory_is_taken_over_with_sudo(sh):
    follow(sh, "Copy directories yourself")
    same_key = "cmp -s copied.key machines/node2/etc/hexrd-keysync/key.pem"
    sh(f"cp keysync2/key.pem copied.key && {same_key}")
    assert "sudo without a password" in sh(f"hexrd install keysync2 --ssh crew@node2 {CA_KEY}", code=1)
    advice = re.search("`(systemctl .*)`", sh(f"hexrd install keysync2 --ssh ops@node2 {CA_KEY}", code=2))[1]
    assert '"oidc" "sync"' in sh(f"ssh root@node2 {advice}")
    sh(f"hexrd install keysync2 --ssh ops@node2 {CA_KEY} -- oidc sync && ! {same_key}")
    sh("hexrd cert list | grep '^keysync2 .* ops@node2$'")
    sh("ssh root@node2 systemctl disable --now hexrd@keysync && rm -r keysync2")


def test_a_broker_is_renewed_without_a_restart(sh):
    broker = "ssh root@apps systemctl show -p MainPID hexrd@broker"
    before = sh(broker)
    revoke = re.search(r"hexrd block [^`\n]+", sh("hexrd cert renew --new-key broker --ca-key offline/ca.key 2>&1"))[0]
    sh(revoke)
    assert_the_agent_worked(sh(f"{RUN} -- python crew.py"))
    assert sh(broker) == before


def test_a_busy_broker_restarts(sh):
    sh('cd "$HERE" && scp -r busy.py crew@apps:')
    with_base_urls = RUN.replace("--identity writer ", "").replace("--proxy=only", "")
    sh.start("busy", f"{with_base_urls} -- python busy.py")
    sh.expect("busy", "busy\n")
    sh("ssh root@apps systemctl restart hexrd@broker")
    sh.expect("busy", "no errors", send="stop")


def test_the_colleague_is_removed(sh):
    follow(sh, "Remove a colleague")
    sh(ANN + "printf x | hexrd --context prod put other --agent acme/crew", code=DENIED)
