"""Writes LICENSE and THIRD_PARTY_LICENSES into a directory, for the hexrd that `go build` makes for GOOS and GOARCH."""

import os
import re
import shutil
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[1]
LICENSE = re.compile(r"(^|[._-])((un)?licen[cs]e|copying)", re.IGNORECASE)
NOTICE = re.compile(r"^(notice|patents|copyright)", re.IGNORECASE)
PACKAGE = "{{with .Module}}{{.Path}}\t{{.Version}}\t{{.Dir}}\t{{$.Dir}}{{range $.EmbedFiles}}\t{{.}}{{end}}{{end}}"
PREFACE = """hexrd includes the software below, unmodified. To get a module's source, run: go mod download -json MODULE@VERSION
Go's runtime and standard library have the same LICENSE and PATENTS as golang.org/x/sys.
"""


def notices(directory: Path) -> list[Path]:
    named = (file for file in directory.iterdir() if LICENSE.search(file.name) or NOTICE.search(file.name))
    return [file for file in named if file.is_file() and file.suffix != ".go"]


def bundled() -> dict[str, Path]:
    """The notices in or above each linked package and embedded file, by a name that is the same on every machine."""
    packages = subprocess.check_output(
        ["go", "list", "-deps", "-f", PACKAGE, "./cmd/hexrd"],
        cwd=REPOSITORY,
        env={**os.environ, "CGO_ENABLED": "0"},
        encoding="utf-8",
    )
    found = {}
    for line in packages.splitlines():
        module, version, root, package, *embedded = line.split("\t")
        above = {directory for name in ("*.go", *embedded) for directory in Path(package, name).parents}
        files = [file for directory in above if directory.is_relative_to(root) for file in notices(directory)]
        if not any(LICENSE.search(file.name) for file in files):
            raise SystemExit(f"{module} has no licence file, so it cannot be distributed with hexrd")
        for file in files:
            if version:
                found[f"{module}@{version}: {file.relative_to(root)}"] = file
            elif file.name.endswith(".LICENSE"):  # of a library that was copied into this repository
                found[file.stem] = file
    return found


def main(out: Path) -> None:
    users: dict[bytes, list[str]] = defaultdict(list)
    for name, file in sorted(bundled().items()):
        users[file.read_bytes()].append(name)
    out.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(REPOSITORY / "LICENSE", out / "LICENSE")
    with (out / "THIRD_PARTY_LICENSES").open("wb") as page:
        page.write(PREFACE.encode())
        for text, names in users.items():
            page.write("\n".join(["", "=" * 80, *names, "=" * 80, ""]).encode() + text)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        raise SystemExit(f"usage: {sys.argv[0]} DIRECTORY")
    main(Path(sys.argv[1]))
