#!/usr/bin/env bash
# Runs a command where it may start a Docker engine: in new namespaces and cgroups, with only loopback, and with its own /etc and /run.
# The machine's network, firewall and Docker socket are out of reach there. It needs what `deploy/check/kubelet.sh DIR check` checks.
set -euo pipefail
. "$(dirname "$0")/../../../deploy/check/cgroups.sh"

if [ $$ = 1 ] && [ "$1" = --inside ]; then
	shift
	mount --make-rshared / # unshare has cut these mounts off from the machine's
	mount_kernel_files
	mount -t tmpfs tmpfs /run
	mount -t tmpfs -o mode=755 tmpfs /var/lib
	cp -a /etc /run/etc
	mount --bind /run/etc /etc
	rm -rf /etc/docker /etc/resolv.conf
	mkdir -p /etc/chromium
	echo "nameserver 127.0.0.1" >/etc/resolv.conf
	ip link set lo up
	HEXRD_CONFINED=1 "$@" # this shell stays to reap orphans
	exit
fi

state=$(mktemp -d)
trap 'while read -r cgroup; do remove_cgroup "$cgroup"; done <"$state/cgroups"; rm -r "$state"' EXIT
make_cgroups
(
	while read -r cgroup; do echo $BASHPID >"$cgroup/cgroup.procs"; done <"$state/cgroups"
	exec unshare --net --mount --pid --uts --ipc --cgroup --fork --kill-child --mount-proc "$0" --inside "$@"
)
