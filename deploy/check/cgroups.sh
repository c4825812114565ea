# shellcheck shell=bash
# Functions that confine a container runtime, with cgroup v1. They list their cgroups in $state/cgroups.

# Makes a cgroup below the caller's in each hierarchy, so that the caller's limits hold for the containers too.
make_cgroups() {
	local name own parent
	while IFS=: read -r _ name own; do
		name=${name#name=}
		parent=/sys/fs/cgroup/${name:-unified}${own%/}
		[ -d "$parent" ] || continue
		mkdir "$parent/hexrd-test-$$"
		echo "$parent/hexrd-test-$$" >>"$state/cgroups"
		if [ "$name" = cpuset ]; then
			cat "$parent/cpuset.cpus" >"$parent/hexrd-test-$$/cpuset.cpus"
			cat "$parent/cpuset.mems" >"$parent/hexrd-test-$$/cpuset.mems"
		fi
	done </proc/self/cgroup
}

remove_cgroup() { [ ! -d "$1" ] || find "$1" -depth -type d -exec rmdir {} +; }

# In new namespaces: shows only their own cgroups, and makes the machine's kernel settings read-only.
mount_kernel_files() {
	mount --bind /proc/sys /proc/sys
	mount --bind /proc/sys/net /proc/sys/net
	mount -o remount,bind,ro /proc/sys
	umount --recursive /sys
	mount -t sysfs -o ro sysfs /sys
	mount -t tmpfs tmpfs /sys/fs/cgroup
	local name
	while IFS=: read -r _ name _; do
		[ -n "$name" ] || continue
		mkdir "/sys/fs/cgroup/${name#name=}"
		mount -t cgroup -o "${name/#name=/none,name=}" cgroup "/sys/fs/cgroup/${name#name=}"
	done </proc/self/cgroup
}
