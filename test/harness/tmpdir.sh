#!/bin/sh
# Prints a temporary directory that has room for make test. Where /tmp is a small tmpfs, /var/tmp is still on a disk.
# A node refuses puts below 5 GiB of free disk (docs/operations.md#disks), and the tests write some more.
room_gib=6

for dir in "${TMPDIR:-/tmp}" /var/tmp; do
	free_kib=$(df -Pk "$dir" | awk 'NR == 2 { print $4 }')
	if [ -w "$dir" ] && [ "$free_kib" -ge $((room_gib << 20)) ]; then
		echo "$dir"
		exit
	fi
done
echo "the tests need $room_gib GiB free in ${TMPDIR:-/tmp} or /var/tmp, or their nodes refuse puts: make room, as with go clean -cache" >&2
exit 1
