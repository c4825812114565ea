"""Puts the hexrd program and its licences into the wheel, built from this repository for the platform of GOOS and GOARCH."""

import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

REPOSITORY = Path(__file__).parents[2]

# The program is static, so it runs on every Linux. macOS 12 is the oldest that Go builds for.
PLATFORMS = {
    ("linux", "amd64"): "manylinux_2_17_x86_64.musllinux_1_1_x86_64",
    ("linux", "arm64"): "manylinux_2_17_aarch64.musllinux_1_1_aarch64",
    ("darwin", "amd64"): "macosx_12_0_x86_64",
    ("darwin", "arm64"): "macosx_12_0_arm64",
}


def go_environment() -> dict[str, str]:
    """The environment for a static build, with a Go that can build hexrd."""
    chosen = subprocess.run(["sh", "deploy/toolchain.sh"], cwd=REPOSITORY, stdout=subprocess.PIPE, text=True, check=False)
    if chosen.returncode:
        raise SystemExit(chosen.returncode)  # the script has said what to do
    return {**os.environ, "CGO_ENABLED": "0", **({"GOTOOLCHAIN": chosen.stdout.strip()} if chosen.stdout else {})}


class Program(BuildHookInterface):  # type: ignore[type-arg]
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if not shutil.which("go"):
            raise SystemExit(
                "hexr brings the program hexrd, which is built here: install Go 1.27 (https://go.dev/dl), and try again"
            )
        target = json.loads(subprocess.check_output(["go", "env", "-json", "GOOS", "GOARCH"]))
        system, processor = target["GOOS"], target["GOARCH"]
        if (system, processor) not in PLATFORMS:
            raise SystemExit(f"hexrd does not support {system}/{processor}: use Linux or macOS, on amd64 or arm64")
        env = go_environment()
        self.built = tempfile.TemporaryDirectory()
        program, licenses = Path(self.built.name, "hexrd"), Path(self.built.name, "licenses")
        subprocess.run(
            ["go", "build", "-trimpath", "-ldflags=-s -w", "-o", program, "./cmd/hexrd"],
            cwd=REPOSITORY,
            env=env,
            check=True,
        )
        subprocess.run([sys.executable, REPOSITORY / "deploy/licenses.py", licenses], env=env, check=True)
        build_data["force_include"][str(licenses)] = f"hexr-{self.metadata.version}.dist-info/licenses"
        build_data["shared_scripts"][str(program)] = "hexrd"
        build_data["tag"] = f"py3-none-{PLATFORMS[system, processor]}"
        build_data["pure_python"] = False

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        self.built.cleanup()
