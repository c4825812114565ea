#!/usr/bin/env bash
# Has Kubernetes's own scheduler and controllers place the nodes, in the API of kubernetes.sh.
# Machines and volumes are only objects, so no pod starts.
set -euo pipefail
cd "$(dirname "$0")"
log=$(mktemp)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm "$log"' EXIT

die() { echo "FAIL: $*"; tail "$log"; kubectl -n hexrd get pods,pvc -o wide; exit 1; }
chart() { helm "$1" hexrd ../helm/hexrd -n hexrd -f values/plain.yaml --set init=false,storage.class=zonal "${@:2}" >/dev/null; }
guide() { sed -n '/^#* Spread the nodes over zones/,/^#/s/^ *\$ //p' ../README.md | grep "$1"; }

# machine NAME SIZE [ZONE]: adds a machine with SIZE cores and GiB, and four volumes that only its zone can attach.
machine() {
	local reach="{key: topology.kubernetes.io/zone, operator: In, values: [${3:-}]}"
	[ $# = 3 ] || reach="{key: kubernetes.io/hostname, operator: Exists}"
	cat <<-END
		---
		apiVersion: v1
		kind: Node
		metadata: {name: $1, labels: {kubernetes.io/hostname: $1, ${3:+topology.kubernetes.io/zone: $3}}}
		status: {capacity: {cpu: $2, memory: $2Gi, pods: 110}}
	END
	for n in 1 2 3 4; do
		cat <<-END
			---
			apiVersion: v1
			kind: PersistentVolume
			metadata: {name: $1-$n}
			spec: {storageClassName: zonal, capacity: {storage: 1Ti}, accessModes: [ReadWriteOnce], local: {path: /unused},
			  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [$reach]}]}}}
		END
	done
}

# The scheduler prefers emptier machines, so left to itself it takes both in zone a.
three_zones() { for m in 1 2; do machine a$m 64 a; machine b$m 4 b; machine c$m 2 c; done; }
two_zones() { machine a1 64 a; machine a2 64 a; machine b1 4 b; }
one_zone() { for m in 1 2 3; do machine a$m 4 a; done; }
no_zones() { for m in 1 2 3; do machine m$m 4; done; }

# add MACHINES
add() {
	"$@" | kubectl create -f - >/dev/null
	kubectl taint nodes -l '!added' node.kubernetes.io/not-ready- >/dev/null
	kubectl label nodes -l '!added' added=true >/dev/null
}

# install MACHINES
install() {
	add "$1"
	chart install --create-namespace
}

remove() {
	helm uninstall hexrd -n hexrd --ignore-not-found >/dev/null
	kubectl -n hexrd delete controllerrevisions,pods,pvc,pv,nodes --all --force --timeout 2m &>>"$log"
}

# expect ZONES CASE: once all nodes have a machine, the guide's check must show these zones. Sets $shown.
expect() {
	local deadline=$((SECONDS + 120))
	until [ "$(kubectl -n hexrd get pods -o 'jsonpath={..spec.nodeName}' | wc -w)" = 3 ]; do
		[ $SECONDS -lt $deadline ] || die "$2: a node has no machine"
		sleep 0.2
	done
	shown=$(guide 'get node' | bash -e)
	[ "$(cut -d ' ' -f 2 <<<"$shown" | sort | xargs)" = "$1" ] || die "$2: want the zones '$1', got: $shown"
	echo "$2: zones '$1'"
}

flags=(--kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 --kube-api-qps 500)
kube-scheduler "${flags[@]}" &>>"$log" &
kube-controller-manager "${flags[@]}" --controllers statefulset,persistentvolume-binder,pvc-protection,pv-protection &>>"$log" &
kubectl create -f - <<-END
	{"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "zonal"},
	  "provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer"}
END
remove

install three_zones
expect 'a b c' 'three zones'
remove
install one_zone
expect 'a a a' 'one zone'
remove
install no_zones
expect '' 'no zones'
remove

install two_zones
expect 'a a b' 'two zones'
add machine c1 2 c
kubectl -n hexrd delete pods --all --force --wait=false &>>"$log"
expect 'a a b' 'a restart with a third zone'
crowded=$(awk '$2 == "a" { print $1; exit }' <<<"$shown")
guide delete | sed "s/hexrd-1/$crowded/; /delete pod/s/$/ --force --wait=false/" | bash -e &>>"$log" # no kubelet confirms a deletion
expect 'a b c' "the guide's move"
remove
