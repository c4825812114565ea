#!/bin/bash
# Usage: create.sh NAME ADDRESS. Gives a container its network, and an /etc and a /var of its own in machines/NAME.
set -eu
name=$1 root=$PWD/machines/$1
mkdir -p "$root"/{etc,usr,root,local/bin}
for link in /bin /sbin /lib*; do cp -P "$link" "$root"; done
cp -L /etc/{os-release,hosts,login.defs} "$root/etc"
cp -a /etc/alternatives "$root/etc"
systemd-sysusers --root "$root" --inline "u root 0 - /root /bin/sh" "u crew 1000 - /home/crew /bin/sh" "u ops 1001 - /home/ops /bin/bash" "u sshd -" 2>/dev/null
install -d -o 1000 "$root/home/crew"
install -d -o 1001 "$root/home/ops"
sshd.sh "$root"
printf '%s\n' 'account required pam_permit.so' 'session required pam_systemd.so' >"$root/etc/pam.d/systemd-user"
install -D -m 644 tls.pem "$root/etc/ssl/certs/ca-certificates.crt"
printf '[Manager]\nDefaultEnvironment=%s\n' "$MACHINE_ENV" >"$root/etc/systemd/system.conf"
systemd-id128 new >"$root/etc/machine-id" # so this is no first boot, which would enable every unit of the host

ip netns add "$name"
ip link add "$name" master lan up type veth peer eth0 netns "$name"
ip -n "$name" address add "$2/24" dev eth0
ip -n "$name" link set eth0 address "02:00:00:00:00:0${2##*.}" up # a replacement needs no new ARP entry
ip -n "$name" link set lo up

# With cgroup v1, a container's systemd is not told when a cgroup is empty, and waits for these timeouts.
mkdir "$root/etc/systemd/system/user@.service.d"
printf '[Service]\nTimeoutStopSec=15\n' >"$root/etc/systemd/system/user@.service.d/stop.conf"
printf '[Manager]\nDefaultTimeoutStopSec=10\n' >"$root/etc/systemd/user.conf"
