# shellcheck shell=bash
# The steps of pods.sh that upgrade the last release, which was installed with its defaults: key files, a backup volume and no archive.

backup_volume() { volume_of hexrd-backups; }

install_release() {
	local buildah=(buildah --storage-driver vfs) container image
	container=$("${buildah[@]}" from --pull-never hexrd)
	"${buildah[@]}" copy --quiet --chmod 755 "$container" "$release/hexrd" /usr/local/bin/hexrd
	image=$("${buildah[@]}" commit --quiet --rm "$container")
	kubelet load "$image" hexrd:release
	"${buildah[@]}" rmi "$image"

	echo '{identity: builtin, image: "localhost/hexrd:release", spread: "", resources: {requests: {cpu: 100m}}}' >"$dir/state/hexrd-values.yaml"
	guide identity=builtin | sed "s#^ *hexrd cert#$release/hexrd cert#; s#deploy/helm/hexrd#$release/tree/&#; s# --set .*##" | follow
	guide 'create configmap' "$copy/deploy-agent.md" | sed '/create namespace/d' | follow
	kubectl exec hexrd-0 -- hexrd recovery create
	kubectl exec deploy/hexrd-operator -- hexrd backup create --to /backups/before-upgrade.backup
	start_agent
	expect_no_errors
}

# expect_upgraded IMAGE
expect_upgraded() {
	kubectl rollout status statefulset/hexrd --timeout 4m
	expect "^(localhost/hexrd:$1 ?){3}$" kubectl get pods -l app.kubernetes.io/component=node -o 'jsonpath={..spec.containers[0].image}'
	expect_no_errors
	kubectl exec deploy/hexrd-operator -- hexrd backup create --to "/backups/$1.backup"
	ls "$(backup_volume)"/{before-upgrade,"$1"}.backup || die "the backups' volume has changed"
	expect 'audit_keep +0s' operator settings get
}

# Helm also reuses the old chart's defaults here.
test_upgrade_with_reused_values() {
	chart upgrade --wait --timeout 15m --reuse-values --set image=localhost/hexrd:v1
	expect_upgraded v1
}

test_upgrade_with_old_values() {
	chart upgrade --wait --timeout 15m -f "$dir/state/hexrd-values.yaml" --set image=localhost/hexrd:v2
	expect_upgraded v2
}

# The values name no unsealer, and the node needs a new key file.
test_replaced_node() {
	lose pvc/{data,key}-hexrd-0 pod/hexrd-0
	readmit hexrd-0
	expect_no_errors
	stored | expect_writes
}
