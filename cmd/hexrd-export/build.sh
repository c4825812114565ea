#!/bin/sh
# Builds hexrd-export into the file $1. The program reads the data format of release 8f0e94c with that release's own code: this
# script unpacks the release, and adds the files of _8f0e94c to it. Without git history, set HEXRD_FIRST_TREE to a copy of the release.
set -eu

out=$(realpath -m "${1:?usage: build.sh OUTPUT-FILE}")
cd "$(dirname "$0")/../.."
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT

if [ -n "${HEXRD_FIRST_TREE:-}" ]; then
	cp -R "$HEXRD_FIRST_TREE/." "$tree"
	chmod -R u+w "$tree"
else
	git archive --output "$tree/release.tar" 8f0e94c
	tar -xf "$tree/release.tar" -C "$tree"
fi
cp -R cmd/hexrd-export/_8f0e94c/. "$tree"
cp -R internal/export "$tree/internal"
"${GO:-go}" -C "$tree" build -buildvcs=false -o "$out" ./cmd/hexrd-export
