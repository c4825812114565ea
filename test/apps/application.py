"""Sets up a project as on its user's laptop, and runs it."""

import os
import shutil
import signal
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from services import KEYS
from shell import LIMIT, Shell, until

PROJECTS = Path(__file__).parent / "projects"
ROOTS = Path("/etc/ssl/certs/ca-certificates.crt")
MODES = {"default": "", "base-urls": "--proxy"}  # the flags of the import

# These only turn off telemetry, updates and downloads. The applications are otherwise as installed.
QUIET_VARIABLES = {
    "ANONYMIZED_TELEMETRY": "false",
    "AWS_EC2_METADATA_DISABLED": "true",
    "BROWSER_USE_CLOUD_SYNC": "false",
    "BROWSER_USE_DISABLE_EXTENSIONS": "1",
    "BROWSER_USE_VERSION_CHECK": "false",
    "CREWAI_DISABLE_TELEMETRY": "true",
    "CREWAI_DISABLE_VERSION_CHECK": "true",
    "CREWAI_TRACING_ENABLED": "false",
    "DO_NOT_TRACK": "1",
    "LANGGRAPH_CLI_NO_ANALYTICS": "1",
    "LANGGRAPH_NO_VERSION_CHECK": "true",
    "LITELLM_LOCAL_MODEL_COST_MAP": "True",
    "METADATA_SERVER_DETECTION": "none",
    "NEXT_TELEMETRY_DISABLED": "1",
    "NO_GCE_CHECK": "true",
    "OTEL_SDK_DISABLED": "true",
    "PM2_DISABLE_VERSION_CHECK": "true",
    "PM2_DISCRETE_MODE": "true",
    "UV_NO_SYNC": "1",
    "UV_OFFLINE": "1",
    "npm_config_offline": "true",
    "npm_config_update_notifier": "false",
}


@dataclass(frozen=True)
class Application:
    """The commands are shell lines. Only `start` runs under hexrd."""

    project: str  # a folder of projects/
    start: str
    result: str  # prints the result
    expected: str  # what `result` prints
    ready: str = ""  # succeeds once a server in the foreground is ready; without it, `start` must exit first
    stop: str = ""  # stops what `start` leaves in the background
    dotenv: str = ".env"  # a copy of the project's .env.example, with the keys filled in
    ignored: str = ""  # a regular expression for the parts of request bodies that may differ, such as dates
    modes: tuple[str, ...] = tuple(MODES)  # those in which it behaves as without hexrd

    @contextmanager
    def checkout(self, home: Path) -> Iterator[Shell]:
        """Yields a shell in a fresh copy of the project, with its packages and an otherwise empty home."""
        sh = Shell(shutil.copytree(PROJECTS / self.project, home / self.project))
        sh.env = QUIET_VARIABLES | {"HOME": str(home), "PATH": f"{sh.directory}/.venv/bin:{os.environ['PATH']}"}
        sh.env["NODE_EXTRA_CA_CERTS"] = str(ROOTS)  # Node's own roots are compiled in
        example = (sh.directory / ".env.example").read_text().splitlines()
        filled = (line + KEYS.get(line.removesuffix("="), "") + "\n" for line in example)
        (sh.directory / self.dotenv).write_text("".join(filled))
        with ExitStack() as mounts:
            for name in (".venv", "node_modules"):
                if (installed := Path(os.environ["HEXRD_APPS"], self.project, name)).exists():
                    sh(f"mkdir {name} && mount --bind {installed} {name}")
                    mounts.callback(sh, f"umount --lazy {name}")
            for pinned in ("certifi/cacert.pem", "stripe/data/ca-certificates.crt"):
                for bundle in sh.directory.glob(f".venv/lib/*/site-packages/{pinned}"):
                    sh(f"mount --bind {ROOTS} {bundle}")
            # tiktoken would download these tables.
            for tables in sh.directory.glob(".venv/lib/*/site-packages/litellm/litellm_core_utils/tokenizers"):
                sh.env["TIKTOKEN_CACHE_DIR"] = str(tables)
            yield sh

    def run(self, sh: Shell, launcher: str = "") -> tuple[str, str]:
        """Starts, uses and stops the application. Returns its result, and what it wrote to the terminal."""
        log = "../terminal"  # outside the project, since dev servers reload when a file changes
        sh.start(log, f"setsid {launcher} {self.start}")
        process = sh.running[log]
        try:
            if self.ready:
                until(self.ready, lambda: process.poll() is not None or sh.attempt(self.ready).returncode == 0)
                assert process.poll() is None, f"{self.start} exited"
            else:
                process.communicate(timeout=LIMIT)
                assert process.returncode == 0, f"{self.start} failed"
            result = sh(self.result).strip()
        finally:
            sh.attempt(self.stop)
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGTERM)
            print(f"$ {launcher} {self.start}\n{sh.log(log)}")
            until(f"{self.start} to exit", lambda: process.poll() is not None and not group_exists(process.pid))
            sh.kill(log)
        return result, sh.log(log)


def group_exists(group: int) -> bool:
    try:
        os.killpg(group, 0)
    except ProcessLookupError:
        return False
    return True
