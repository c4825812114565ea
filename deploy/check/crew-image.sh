#!/usr/bin/env bash
# Builds ../kubernetes/crew as the image hexrd-crew. There is no registry, so its base is made from Debian's Python.
#
#   crew-image.sh DIR WHEELS    DIR/index has the wheels of pip and of the SDK's dependencies, and WHEELS has the SDK's.
set -euo pipefail
umask 022
root=$1/root
buildah() { env -i PATH="$PATH" HOME="$root" buildah --storage-driver vfs "$@"; }

programs=(/usr/bin/python3 /bin/{sh,ls,printenv,uname} /lib/*-linux-gnu/lib{gcc_s.so.1,rt.so.1,pthread.so.0,dl.so.2})
mapfile -t libraries < <(ldd "${programs[@]}" /usr/lib/python3.11/lib-dynload/*.so | grep -oP '\s\K/lib\S+' | sort -u)
mkdir -p "$root"/{tmp,usr/lib/python3}
cp -RL --parents "${programs[@]}" /usr/lib/python3.11 /etc/ssl/certs/ca-certificates.crt "$root"
cp -L --parents "${libraries[@]}" "$root"
rm -rf "$root"/usr/lib/python3.11/{EXTERNALLY-MANAGED,config-*}
ln -s python3 "$root/usr/bin/python"
python3 -m zipfile -e "$1"/index/pip-*.whl "$root/usr/lib/python3/dist-packages"

container=$(buildah from scratch)
buildah copy --quiet "$container" "$root" /
buildah config --env PATH=/usr/local/bin:/usr/bin:/bin --env PIP_NO_INDEX=1 --env PIP_FIND_LINKS=/index "$container"
buildah commit --quiet --rm "$container" hexrd-python
buildah build --quiet --isolation chroot --pull-never --from localhost/hexrd-python --volume "$1/index:/index:ro" \
	--build-context wheels="$2" -t hexrd-crew "$(dirname "$0")/../kubernetes/crew"
