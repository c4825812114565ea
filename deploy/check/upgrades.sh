#!/usr/bin/env bash
# Upgrades releases of 0.10.0's chart, in the Kubernetes API of kubernetes.sh. pods.sh does so on real pods.
set -euo pipefail
cd "$(dirname "$0")"
old=$(mktemp -d)
trap 'rm -rf "$old"' EXIT
git -C ../.. archive 0b1d5b29:deploy/helm/hexrd | tar -x -C "$old"

die() { echo "FAIL: $*" >&2; exit 1; }
install() { helm install hexrd "$old" --namespace upgrades --create-namespace --set init=false "$@" >/dev/null; }
upgrade() { helm upgrade hexrd ../helm/hexrd --namespace upgrades "$@"; }
uninstall() { helm uninstall hexrd --namespace upgrades >/dev/null; }
specs() { kubectl get statefulsets,deployments,pvc --namespace upgrades --output 'jsonpath={.items[*].spec}'; }

# keeps VALUES...: with each way to pass these values on, an upgrade changes nothing but to name the key file.
keeps() {
	local key_file=',{"name":"HEXRD_UNSEAL","value":"file:/etc/hexrd/wrapper.key"}' before after way
	for way in --reuse-values --reset-then-reuse-values "$*" ''; do
		install "$@"
		before=$(specs)
		# shellcheck disable=SC2086 # a way is any number of words
		upgrade $way >/dev/null
		after=$(specs)
		grep -q HEXRD_UNSEAL <<<"$after" || die "a replaced node would not start after: $* $way"
		[ "${after/"$key_file"/}" = "$before" ] || die "the upgrade changed the pods or the volumes: $* $way"
		uninstall
	done
}

keeps --set example=true
keeps --set backup.separate=true
keeps -f values/cloud.yaml

# A KMS key in extraEnv stays the only unsealer.
install --set-json 'extraEnv.node=[{"name": "HEXRD_UNSEAL", "value": "awskms:ARN"}]'
before=$(specs)
upgrade --reuse-values >/dev/null
[ "$(specs)" = "$before" ] || die "the upgrade changed the unsealer in extraEnv"
uninstall

# Without the StatefulSet, nothing shows that the nodes have key files.
install
kubectl delete statefulset hexrd --namespace upgrades >/dev/null
! refusal=$(upgrade --reuse-values 2>&1) || die "the upgrade has chosen a key file"
grep -q '^  unseal ' <<<"$refusal" || die "$refusal"
upgrade --reuse-values --set unseal=file:/etc/hexrd/wrapper.key >/dev/null
uninstall

# An upgrade that forgets the values would switch to a key file and a volume, and stop the archiver.
install -f values/cloud.yaml --set stray=1
before=$(specs)
! refusal=$(upgrade --set nodes=5 2>&1) || die "an upgrade without the values was accepted"
[ "$(grep -cE '^  (unseal|backup.to|archive) |add --reuse-values' <<<"$refusal")" = 4 ] || die "$refusal"
[ "$(specs)" = "$before" ] || die "the refused upgrade changed the release"
upgrade --set nodes=5 --reuse-values | grep 'unknown values: "stray"'
upgrade --reuse-values --set archive=none >/dev/null
! kubectl get deploy/hexrd-auditor --namespace upgrades 2>/dev/null || die "archive=none keeps the archiver"
uninstall
