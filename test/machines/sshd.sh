#!/bin/bash
# Usage: sshd.sh ROOT. Gives a container an sshd with a new host key. The test's key opens every account, and ops may use sudo.
set -eu
cd "$1"
for package in "$SSHD"/*.deb; do dpkg -x "$package" opt; done
mkdir -p etc/{ssh,pam.d,systemd/system/multi-user.target.wants}
printf '/%s\n' opt/usr/lib/*-linux-gnu opt/usr/libexec/sudo >etc/ld.so.conf

sed -i 's/:!\*:/:*:/' etc/shadow # sshd refuses locked accounts
ssh-keygen -q -t ed25519 -N '' -f etc/ssh/host_key
cp ~/.ssh/id_ed25519.pub etc/ssh/authorized_keys
cat >etc/ssh/sshd_config <<END
HostKey /etc/ssh/host_key
AuthorizedKeysFile /etc/ssh/authorized_keys
AuthenticationMethods publickey
KexAlgorithms curve25519-sha256
SetEnv PATH=/usr/local/bin:$VENV/bin:/opt/usr/bin:/usr/sbin:/usr/bin $MACHINE_ENV
Subsystem sftp internal-sftp
END
cat >etc/systemd/system/sshd.service <<END
[Service]
RuntimeDirectory=sshd
ExecStartPre=/sbin/ldconfig -X
ExecStart=/opt/usr/sbin/sshd -D -e
END
ln -s ../sshd.service etc/systemd/system/multi-user.target.wants

echo 'Path plugin_dir /opt/usr/libexec/sudo/' >etc/sudo.conf
printf '%s required pam_permit.so\n' auth account session >etc/pam.d/sudo
printf '%s\n' 'Defaults use_pty, secure_path=/usr/sbin:/usr/bin, env_keep+="AWS_*"' 'root,ops ALL=(ALL) NOPASSWD: ALL' >etc/sudoers
