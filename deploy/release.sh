#!/usr/bin/env bash
# Builds what a release of this commit has, into bin/release. Every build of a commit gives the same bytes: nothing in them
# says when, where or by whom they were made. TARGETS="linux/amd64" builds for some systems alone.
# Run it through `make release`, which chooses the Go version.
set -euo pipefail
cd "$(dirname "$0")/.."
git diff --quiet HEAD || { echo "commit first: a release is what a commit holds"; exit 1; }
[ -d .git ] || { echo "use a clone: Go records no commit in a worktree"; exit 1; }
version=$(cat cmd/hexrd/VERSION)
out=$PWD/bin/release
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH CGO_ENABLED=0 GOFLAGS="-trimpath -buildvcs=true"
rm -rf "$out"
mkdir -p "$out"
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
archive() { tar --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner --mode=go=rX,u+rw -C "$stage" -c "$1" | gzip -n; }

for target in ${TARGETS:-linux/amd64 linux/arm64 darwin/amd64 darwin/arm64}; do
	export GOOS=${target%/*} GOARCH=${target#*/}
	name=hexrd-$version-$GOOS-$GOARCH
	go build -ldflags='-s -w' -o "$stage/$name/hexrd" ./cmd/hexrd
	python3 deploy/licenses.py "$stage/$name"
	archive "$name" >"$out/$name.tar.gz"
	bin/cyclonedx-gomod bin -json -noserial -notimestamp -std -output "$out/$name.bom.json" "$stage/$name/hexrd"
	python3 -m pip wheel -q --no-deps -w "$out" ./sdk/python
	if [ "$GOOS" = linux ]; then
		deploy/image/build.sh bin/image
		buildah push --quiet --storage-driver vfs hexrd "docker-archive:$out/$name.image.tar:hexrd:$version"
		gzip -n "$out/$name.image.tar"
	fi
done
cp -R deploy/helm/hexrd "$stage"
cp LICENSE "$stage/hexrd"
archive hexrd >"$out/hexrd-$version-chart.tgz"
cd "$out"
files=(*) # before tee creates the list
sha256sum -- "${files[@]}" | tee SHA256SUMS
