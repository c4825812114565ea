#!/usr/bin/env bash
# Checks the guide's advice for EKS, GKE, AKS and OpenShift, in the Kubernetes API of kubernetes.sh.
set -eu
cd "$(dirname "$0")"

# submit NAMESPACE [FLAG...]: has the API check every kind of pod and claim, without storing them.
submit() {
	helm template hexrd ../helm/hexrd -f values/platform.yaml --namespace "$@" |
		kubectl create --dry-run=server --warnings-as-errors -f - >/dev/null
}

# needs PLATFORM SETTING: the platform refuses the chart without the setting, and accepts it with the setting.
needs() {
	kubectl create namespace "$1"
	kubectl label namespace "$1" pod-security.kubernetes.io/warn=restricted
	local deadline=$((SECONDS + 120)) # the API takes a moment to load a policy
	until submit "$1" 2>&1 | grep -q "denied request: $1 has"; do
		[ $SECONDS -lt $deadline ] || { echo "FAIL: $1 does not refuse the defaults"; exit 1; }
	done
	submit "$1" --set "$2"
}

kubectl apply -f platforms.yaml
needs eks storage.class=gp2
needs gke storage.keySize=4Gi
needs openshift platformUser=true
kubectl delete -f platforms.yaml

# On AKS, the label must reach every pod that calls a KMS or a bucket.
eval "aks=($(grep '^| AKS' ../README.md | cut -d '`' -f 2))"
labelled=$(helm template hexrd ../helm/hexrd -f values/platform.yaml "${aks[@]}" | kubectl create --dry-run=server -f - \
	--output 'jsonpath={.spec.template.metadata.labels.azure\.workload\.identity/use} {.metadata.name}{"\n"}' | sed -n 's/^true //p' | sort | xargs)
[ "$labelled" = 'hexrd hexrd-auditor hexrd-backup' ] || { echo "FAIL: the label for AKS reaches: $labelled"; exit 1; }

# No upgrade can change the claims, but the guide's commands make way for another install.
chart() { helm "$1" hexrd ../helm/hexrd --namespace hexrd -f values/plain.yaml "${@:2}" >/dev/null; }
chart install --create-namespace
# No controller runs here, so this creates a claim as the StatefulSet would, and removes the protection of unused claims.
from_statefulset() { kubectl get statefulset/hexrd --namespace hexrd --output "jsonpath={$1}"; }
kubectl create --namespace hexrd -f - <<-END
	apiVersion: v1
	kind: PersistentVolumeClaim
	metadata: {name: data-hexrd-0, labels: $(from_statefulset .spec.selector.matchLabels)}
	spec: $(from_statefulset '.spec.volumeClaimTemplates[0].spec')
END
kubectl patch pvc data-hexrd-0 hexrd-backups --namespace hexrd --patch 'metadata: {finalizers: null}'
for setting in storage.class=gp2 storage.keySize=4Gi; do
	chart upgrade --reuse-values --set $setting 2>&1 | grep -o 'updates to statefulset spec'
done
sed -n '/^#* Start over with other volumes/,/^#/s/^    //p' ../README.md | bash -e
[ -z "$(kubectl get pvc --namespace hexrd --output name)" ] || { echo "FAIL: the guide's way to start over leaves claims"; exit 1; }
chart install --set storage.class=gp2,storage.keySize=4Gi
helm uninstall hexrd --namespace hexrd
