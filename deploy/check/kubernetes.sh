#!/usr/bin/env bash
# Installs the chart with each file of values/ into a Kubernetes API of its own, which checks every object as a cluster's
# does. No pod runs: there are no machines. BIN has Kubernetes's servers, etcd, kubectl and helm.
set -eu
cd "$(dirname "$0")"
PATH=$BIN:$PATH
dir=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$dir"' EXIT

free() { python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
etcd=http://127.0.0.1:$(free) peer=http://127.0.0.1:$(free) port=$(free)
etcd --data-dir "$dir/etcd" --listen-client-urls "$etcd" --advertise-client-urls "$etcd" --listen-peer-urls "$peer" \
	--initial-advertise-peer-urls "$peer" --initial-cluster "default=$peer" >"$dir/etcd.log" 2>&1 &
openssl genrsa -out "$dir/key" 2048 2>/dev/null
echo "check,check,check,system:masters" >"$dir/tokens"
kube-apiserver --etcd-servers "$etcd" --bind-address 127.0.0.1 --advertise-address 127.0.0.1 --secure-port "$port" --cert-dir "$dir/certs" --token-auth-file "$dir/tokens" \
	--service-account-issuer check --service-account-key-file "$dir/key" --service-account-signing-key-file "$dir/key" \
	--service-cluster-ip-range 10.0.0.0/24 --endpoint-reconciler-type none >"$dir/api.log" 2>&1 &

export KUBECONFIG=$dir/config
kubectl config set-cluster check --server "https://127.0.0.1:$port" --insecure-skip-tls-verify >/dev/null
kubectl config set-credentials check --token check >/dev/null
kubectl config set-context check --cluster check --user check >/dev/null
kubectl config use-context check >/dev/null
for _ in $(seq 120); do
	kubectl get --raw /readyz >/dev/null 2>&1 && break
	jobs -r %2 >/dev/null || break
	sleep 1
done
kubectl get --raw /readyz >/dev/null || { tail "$dir/etcd.log" "$dir/api.log"; exit 1; }

kubectl apply -f clusterspiffeid.yaml -f monitoring.yaml
kubectl wait --for condition=established crd --all
kubectl create namespace acme
kubectl label namespace acme pod-security.kubernetes.io/warn=restricted
kubectl apply --server-side --warnings-as-errors --dry-run=server --recursive -f ../kubernetes
./values.sh
./platforms.sh
./zones.sh
./upgrades.sh
# A second release for the same SPIRE is refused: its pods would be operators and nodes of the first.
helm install hexrd ../helm/hexrd -f values/plain.yaml --namespace first --create-namespace >/dev/null
helm install other ../helm/hexrd -f values/plain.yaml --namespace second --create-namespace 2>&1 | grep 'ClusterSPIFFEID.*invalid ownership'
# The manual's federation outlasts an upgrade.
eval "$(grep 'kubectl patch clusterspiffeid/hexrd-node' ../../docs/identities.md)"
helm upgrade hexrd ../helm/hexrd --namespace first --reuse-values --set 'provisioners={acme}' >/dev/null
[ "$(kubectl get clusterspiffeid/hexrd-node --output 'jsonpath={.spec.federatesWith[0]}')" = partner.example ]
helm uninstall hexrd --namespace first
# An upgrade adds and removes what the values ask for.
helm install hexrd ../helm/hexrd --namespace first -f values/cloud.yaml >/dev/null
helm upgrade hexrd ../helm/hexrd --namespace first --reuse-values --set 'roles={acme/crew/writer},provisioners={acme},metrics.prometheusRule=true' >/dev/null
kubectl get prometheusrule/hexrd --namespace first --output 'jsonpath={.spec}' >"$dir/rules.json"
promtool check rules "$dir/rules.json" | grep " $(grep -c -e '- alert:' ../prometheus/alerts.yaml) rules"
[ "$(kubectl get clusterspiffeids | grep -c acme-crew)" = 2 ]
helm upgrade hexrd ../helm/hexrd --namespace first --reuse-values --set-json 'roles=[]' >/dev/null
[ "$(kubectl get clusterspiffeids | grep -c acme-crew)" = 0 ]
helm uninstall hexrd --namespace first
# Lowering `nodes` is refused while a departing pod is ready, or while the pods that stay can't tolerate a restart.
helm install hexrd ../helm/hexrd -f values/plain.yaml --namespace first --set nodes=5,init=false >/dev/null
ready() { kubectl patch "pod/hexrd-$1" --namespace first --subresource status --patch "status: {conditions: [{type: Ready, status: '$2'}]}"; }
upgrade() { helm upgrade hexrd ../helm/hexrd --namespace first --reuse-values --dry-run=server --set "$1" >/dev/null; }
for n in 0 1 2 3 4; do
	kubectl run hexrd-$n --namespace first --image hexrd --overrides '{"spec": {"serviceAccountName": "hexrd"}}'
	ready $n True
done
upgrade nodes=3 2>&1 | grep 'still counts on hexrd-3 and hexrd-4\.'
for allowed in nodes=3,forceUpgrade=true nodes=7 nodes=0; do upgrade $allowed; done
ready 4 False
upgrade nodes=3 2>&1 | grep 'still counts on hexrd-3\.'
ready 3 False
upgrade nodes=3
ready 0 False
upgrade nodes=3 2>&1 | grep 'First repair hexrd-0,'
helm uninstall hexrd --namespace first
# A release that is to restore a backup begins no cluster.
[ "$(helm template hexrd ../helm/hexrd -f values/plain.yaml --set init=false | grep -c '^kind: Job')" = 0 ]
for values in values/*.yaml; do
	name=$(basename "$values" .yaml)
	helm lint --strict --quiet ../helm/hexrd -f "$values"
	helm template hexrd ../helm/hexrd --namespace "$name" -f "$values" >"$dir/objects.yaml"
	kubectl create namespace "$name"
	kubectl apply --server-side --validate=strict -f "$dir/objects.yaml"
	[ "$(kubectl get -f "$dir/objects.yaml" --output 'jsonpath={.items[*].metadata.namespace}' | xargs -n 1 | sort -u)" = "$name" ]
done
[ "$(kubectl get deployments --namespace builtin --output 'jsonpath={..audience}')" = 'hexrd://prod.example hexrd://prod.example' ]
# The release "cloud" shows that this SPIRE uses a class.
helm install other ../helm/hexrd -f values/plain.yaml --namespace second 2>&1 | grep -e '--set spireClass=spire-server-spire'
[ "$(kubectl get statefulset/hexrd --namespace builtin --output json | grep -cE 'azure.workload.identity/use|"registry"|HEXRD_LOG_LEVEL')" = 3 ]
# Every pod gets the platform's settings.
settings='{.metadata.annotations.inject} {.spec.nodeSelector.secrets} {.spec.tolerations[0].key} {.spec.priorityClassName} {..limits.cpu}'
[ "$(kubectl get statefulsets,deployments,jobs --namespace platform --output "jsonpath={range .items[*].spec.template}$settings{'\n'}{end}" |
	sort -u)" = 'false true dedicated critical 1' ]
# Only the nodes' service account has the role that may use the KMS key.
test "$(kubectl get serviceaccounts --namespace cloud --output json | grep -c role/hexrd-node)" = 1
# A release that was tried out can move to a KMS.
helm template hexrd ../helm/hexrd -f values/plain.yaml --namespace plain --set unseal=awskms:ARN | kubectl apply --server-side --namespace plain -f -
