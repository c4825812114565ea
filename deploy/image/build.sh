#!/usr/bin/env bash
# Builds the image hexrd for GOARCH, from files that it puts into the directory $1. Run it in the repository's root.
set -euo pipefail
if ! command -v buildah >/dev/null || [ ! -d /usr/share/ca-certificates/mozilla ]; then
	echo "building the image needs Debian or Ubuntu, with the packages buildah and ca-certificates." \
		"Elsewhere, push a release's image: see \"Push the image\" in deploy/README.md" >&2
	exit 1
fi
export CGO_ENABLED=0 GOOS=linux LC_ALL=C
umask 022 # the image's user owns none of its files
"${GO:-go}" build -trimpath -ldflags='-s -w' -o "$1/hexrd" ./cmd/hexrd
cat /usr/share/ca-certificates/mozilla/*.crt >"$1/ca-certificates.crt"
python3 deploy/licenses.py "$1/licenses"
cp /usr/share/doc/ca-certificates/copyright "$1/licenses/ca-certificates"
buildah build --storage-driver vfs --isolation chroot --arch "$("${GO:-go}" env GOARCH)" --timestamp 0 --tag hexrd \
	--label "org.opencontainers.image.version=$(cat cmd/hexrd/VERSION)" --file deploy/image/Containerfile "$1"
