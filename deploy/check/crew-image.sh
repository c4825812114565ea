#!/usr/bin/env bash
# Builds ../kubernetes/crew as the image hexrd-crew. There is no registry, so its base is made from conda-forge's Python.
#
#   crew-image.sh DIR WHEELS    DIR/root/usr/local has Python and pip, DIR/index has the wheels of the SDK's dependencies,
#                               and WHEELS has the SDK's.
set -euo pipefail
umask 022
root=$1/root
buildah() { env -i PATH="$PATH" HOME="$root" buildah --storage-driver vfs "$@"; }

programs=(/bin/{sh,ls,printenv,uname} /lib/*-linux-gnu/lib{gcc_s.so.1,m.so.6,rt.so.1,pthread.so.0,dl.so.2,util.so.1})
mapfile -t libraries < <(ldd "${programs[@]}" | grep -oP '\s\K/lib\S+' | sort -u)
mkdir -p "$root/tmp"
cp -L --parents "${programs[@]}" /etc/ssl/certs/ca-certificates.crt "$root"
cp -L --parents "${libraries[@]}" "$root"
rm -rf "$root"/usr/local/{conda-meta,include,share}

container=$(buildah from scratch)
buildah copy --quiet "$container" "$root" /
buildah config --env PATH=/usr/local/bin:/usr/bin:/bin --env PIP_NO_INDEX=1 --env PIP_FIND_LINKS=/index "$container"
buildah commit --quiet --rm "$container" hexrd-python
buildah build --quiet --isolation chroot --pull-never --from localhost/hexrd-python --volume "$1/index:/index:ro" \
	--build-context wheels="$2" -t hexrd-crew "$(dirname "$0")/../kubernetes/crew"
