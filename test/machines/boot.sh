#!/bin/bash
# Usage: boot.sh NAME ADDRESS. Boots this machine's systemd in a container, which it creates the first time.
set -eu
name=$1 root=$PWD/machines/$1
[ -d "$root" ] || create.sh "$@"

# Each systemd manages the cgroup that it starts in.
for cgroup in $CGROUPS; do mkdir -p "$cgroup/$name" && echo $$ >"$cgroup/$name/cgroup.procs"; done
exec systemd-nspawn --quiet --boot --register=no --keep-unit --console=pipe --resolv-conf=off --link-journal=no --directory "$root" \
	--network-namespace-path "/run/netns/$name" --bind-ro "$VENV" --bind-ro "$PYTHON_BASE" --bind-ro /usr --bind "$root/local:/usr/local"
