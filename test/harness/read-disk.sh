#!/usr/bin/env -S unshare --mount bash
# shellcheck shell=bash
# Usage: read-disk.sh NODE-ID DATA-DIR KEY-DIR AGENT PATH
# Prints an agent's secret from a copy of a dead node's files, using a new CA. The caller's AWS variables decide whether the KMS helps.
set -eu
node=$1 work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -r "$work"' EXIT
unset HEXR_CONTEXT
# As on a machine elsewhere, the other members' names do not resolve.
for file in /etc/hosts /etc/resolv.conf; do mount --bind /dev/null $file; done
{
	hexrd cert init prod.example --nodes "$node=127.0.0.1:17443" --operator reader --dir "$work"
	hexrd cert issue "$4" --name agent --dir "$work"
	cp -R "$2" "$work/$node/data"
	[ ! -e "$3/wrapper.key" ] || cp "$3/wrapper.key" "$work/$node"
	cd "$work"
	mkfifo log
	hexrd recover --yes --config "$node/hexrd.yaml" 2>log &
	sed '/cannot unseal/q1' log # it would wait for the KMS forever
	wait $!
	hexrd start --config "$node/hexrd.yaml" &
	hexrd open --timeout 2m --addr 127.0.0.1:17443 --bundle ca.pem --cert reader/cert.pem --key reader/key.pem
} >&2
hexrd get "$5" --timeout 2m --addr 127.0.0.1:17443 --bundle ca.pem --cert agent/cert.pem --key agent/key.pem
