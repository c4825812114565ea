# shellcheck shell=bash
# The steps of pods.sh for the backup volume.

# The guide installs with backup.separate, so the backup service has the volume here.
test_upgrade_backup() {
	kubectl exec hexrd-0 -- hexrd recovery create | split --lines 2 --numeric-suffixes=1 --suffix-length 1 - "$dir/state/share"
	guide deploy/hexrd-backup ../../docs/upgrading.md | follow
	guide 'helm get values' | follow
	follow <<<'hexrd backup verify hexrd.backup --shares share1,share2,share3 && rm hexrd.backup'
}

# By now the operator's pod has the volume. It takes a scheduled backup when it starts, since there is none from after the recovery.
test_restore() {
	local writes
	writes=$(stored | sed -n '1~20p; $p')
	kubectl delete pod -l app=hexrd-operator
	eventually prints 'a backup is stored' kubectl logs -l app=hexrd-operator
	lose pvc/data-hexrd-{0,1,2} pod/hexrd-{0,1,2} # copying must work without a cluster
	guide 'helm get values' | follow
	kubelet run kubectl delete namespace hexrd

	if [ "$mode" = builtin ]; then guide init=false; else guide init=false | tail -n +2; fi | follow
	await_service_names
	guide 'hexrd restore' | follow
	[ "$mode" = spire ] || guide 'in hexrd-1 hexrd-2' | follow
	guide 'hexrd open' | follow
	await_agent
	expect_writes <<<"$writes"
}

# A deleted Service stays in the DNS cache for 30 s, and another node's new Service may get its address.
await_service_names() {
	local node ip
	for node in hexrd-{0,1,2}; do
		ip=$(kubectl get service "$node" -o 'jsonpath={.spec.clusterIP}')
		eventually prints "Address: $ip\b" agent busybox nslookup -type=a "$node.hexrd.svc.cluster.local"
	done
}
