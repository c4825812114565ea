"""Runs the commands of docs/assistants.md. A loop that calls the model stands in for the assistant."""

import re
import shlex
import textwrap
from pathlib import Path

from conftest import boot, power_off
from shell import Shell

RECIPE = (Path(__file__).parents[2] / "docs/assistants.md").read_text()
UNIT = "[Service]\nExecStart=sh %h/assistant.sh\n[Install]\nWantedBy=default.target\n"
ASSISTANT = """. ~/.hermes/.env
while true; do
    curl -s -o /dev/null -w '%{http_code}\\n' -H "Authorization: Bearer $OPENAI_API_KEY" \\
        https://api.openai.com/v1/models >>$XDG_RUNTIME_DIR/answers
    sleep 1
done
"""


def as_user(script: str) -> str:
    """The container's sshd does not use PAM, which would set XDG_RUNTIME_DIR."""
    login = "set -e; export XDG_RUNTIME_DIR=/run/user/$UID PATH=~/bin:$PATH; answers=$XDG_RUNTIME_DIR/answers\n"
    return f"ssh ops@node4 {shlex.quote(login + script)}"


def set_up_assistant(sh: Shell) -> None:
    sh(as_user("mkdir -p bin .hermes .config/systemd/user .config/environment.d"))
    sh("cp $(command -v hexrd) machines/node4/home/ops/bin")
    for name, text in {
        "assistant.sh": ASSISTANT,
        ".hermes/.env": f"OPENAI_API_KEY={sh.env['REAL_KEY']}",
        ".config/systemd/user/hermes-gateway.service": UNIT,
        ".config/environment.d/hexrd.conf": "HEXRD_PRIVATE=10.0.0.1/32",
    }.items():
        sh(as_user(f"echo {shlex.quote(text)} >{name}"))
    sh(as_user("sudo systemctl start user@$UID; systemctl --user enable hermes-gateway"))


def assert_the_first_call_worked(sh: Shell) -> None:
    sh.wait_for(as_user("test -s $answers"))
    assert sh(as_user("head -1 $answers")) == "200\n"
    assert "hexrd-dev.service" in sh(as_user("cat /proc/$(pgrep -u ops -f 'hexrd [j]oin')/cgroup"))


def test_the_assistant_outlasts_reboots_and_crashes(sh: Shell) -> None:
    set_up_assistant(sh)
    for commands in re.findall(r"(?:^    .+\n)+", RECIPE, re.MULTILINE):
        sh(as_user(textwrap.dedent(commands)))
    assert_the_first_call_worked(sh)
    sh("grep -r $REAL_KEY machines/node4/home/ops/.hermes machines/node4/home/ops/.local/state/hexrd-dev", code=1)

    sh.attempt("ssh root@node4 systemctl reboot")
    sh.wait_for(f"! pgrep --parent {sh.running['node4'].pid}")
    boot(sh, "node4")
    assert_the_first_call_worked(sh)

    power_off(sh, "node4")
    boot(sh, "node4")
    assert_the_first_call_worked(sh)

    for process in ("[j]oin", "[b]roker", "[d]ev"):
        sh(as_user(f"kill -KILL $(pgrep -u ops -f 'hexrd {process}'); rm $answers"))
        sh.wait_for(as_user("grep 200 $answers"))
    sh(as_user("systemctl --user stop hermes-gateway hexrd-dev"))
