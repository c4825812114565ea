"""An ordinary user, whose home exists only in the tests' mount namespace."""

import os
import subprocess
from pathlib import Path
from shlex import quote

from shell import Shell

UID = 54321
HOME = Path("/mnt/ann")
TOOLS = Path(os.environ["TOOLS"])
REAL_ROOT = Path("/proc/self/uid_map").read_text().split()[2] != "1"
BECOME = (
    f"setpriv --reuid {UID} --regid {UID} --clear-groups" if REAL_ROOT else f"unshare --map-user {UID} --map-group {UID}"
)
RUN = "hexrd run --sandbox"
PLAIN = "hexrd run --sandbox=false"
INDEX = "acme-corp-111122223333.packages.test"

root = Shell(Path("/"))


class User(Shell):
    def attempt(self, line: str) -> subprocess.CompletedProcess[str]:
        return super().attempt(f"{BECOME} sh -c {quote(line)}")

    def start(self, name: str, line: str) -> None:
        super().start(name, f"{BECOME} {line}")

    def cd(self, directory: Path) -> "User":
        self(f"mkdir -p {directory}")
        other = User(directory)
        other.env = dict(self.env)
        return other

    def write(self, name: str, text: str) -> None:
        self(f"mkdir -p $(dirname {name}) && printf %s {quote(text)} >{name}")

    def install(self, source: Path | str, name: str) -> None:
        """Mounts a tool in the home, since the checkout may be private."""
        self(f"mkdir -p ~/{name}")
        root(f"mount --bind -o ro {source}/ {HOME}/{name}")

    def notices(self, line: str) -> str:
        done = self.attempt(line)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stderr

    def only_outside(self, script: str, error: str, flags: str = "") -> None:
        """Checks that a script fails in the sandbox, and works without it."""
        done = self.attempt(f"{RUN} {flags} -- sh -ec {quote(script)}")
        assert done.returncode != 0, done.stdout
        assert error in (done.stderr + done.stdout).partition("sandbox: can write")[2], done.stderr
        self(f"{PLAIN} -- sh -ec {quote(script)}")
