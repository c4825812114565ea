#!/usr/bin/env bash
# Checks the version and licences, and runs the tour in the image: a three-node cluster, as a user who can write to /tmp alone.
set -eu
buildah() { command buildah --storage-driver vfs "$@"; }
tmp=$(mktemp -d)
chmod 1777 "$tmp"
container=$(buildah from hexrd)
trap 'buildah rm "$container" >/dev/null; rm -rf "$tmp"' EXIT
version=$(buildah run --isolation chroot "$container" -- hexrd --version)
buildah inspect --type image hexrd | grep -F "\"org.opencontainers.image.version\": \"${version%+*}\""
ls "$(buildah mount "$container")"/licenses/{LICENSE,THIRD_PARTY_LICENSES,ca-certificates}
buildah run --isolation chroot --volume "$tmp:/tmp" "$container" -- hexrd dev tour
