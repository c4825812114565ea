#!/bin/sh
# Usage: loopback.sh [--FLAG-OF-UNSHARE...] COMMAND...
# Runs a command with its own mounts, and a network that has only loopback.
flags="--net --mount"
while [ "${1#--}" != "$1" ]; do
	flags="$flags $1"
	shift
done
if ! unshare $flags ip link set lo up; then
	cat >&2 <<-END
		This suite runs outside programs in a network namespace, which needs Linux, unshare and ip. If the system forbids it:
		  Ubuntu 24.04 and later:  sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
		  other systems:           check the sysctls user.max_user_namespaces and kernel.unprivileged_userns_clone
		  Docker:                  start the container with --privileged
	END
	exit 1
fi
exec unshare $flags sh -c 'ip link set lo up && exec "$@"' sh "$@"
