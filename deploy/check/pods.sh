#!/usr/bin/env bash
# Runs the chart on real pods: without SPIRE, with it, and upgraded from the last release. It takes its commands from ../README.md
# and the manual.
#
#   pods.sh TOOLS SPIRE RELEASE [builtin|spire|upgrade [STEP...]]
#
# `make test-kubernetes` fills the directories TOOLS, SPIRE and RELEASE. With STEPs, it runs only those, and leaves the cluster running.
set -euo pipefail
tools=$(realpath "$1") spire=$(realpath "$2") release=$(realpath "$3") modes=${4:-builtin spire upgrade} chosen=${*:5}
dir=$tools/kubelet hexrd=$tools/image/hexrd
copy=$dir/state/deploy # with the capitals replaced
issuer=https://kubernetes.default.svc.cluster.local
cd "$(dirname "$0")"
. ./crew.sh
. ./scaling.sh
. ./backups.sh
. ./promises.sh
. ./upgrade.sh
exec </dev/null

kubelet() { ./kubelet.sh "$dir" "$@"; }
kubectl() { kubelet run kubectl --namespace hexrd "$@"; }
chart() { kubelet run helm "$1" hexrd ../helm/hexrd --namespace hexrd "${@:2}"; }
operator() { kubectl exec deploy/hexrd-operator -- hexrd "$@"; }
agent() { kubectl -n acme exec -i loop -- "$@"; }
step() { echo "[${SECONDS}s] $mode: $*"; }
die() { echo "FAIL: $*" >&2; exit 1; }

# prints PATTERN COMMAND...: reports whether the command's output matches, whatever its exit code.
prints() {
	output=$("${@:2}" 2>&1) || true
	grep -qE "$1" <<<"$output"
}

expect() { prints "$@" || die "$* got: $output"; }

eventually() {
	local end=$((SECONDS + 240))
	until "$@"; do
		[ $SECONDS -lt $end ] || die "timed out: $*: ${output:-}"
		sleep 1
	done
}

finish() {
	if [ $? != 0 ]; then
		kubectl get pods --all-namespaces >&2 || true
		echo "the logs are in $dir/state/log" >&2
	fi
	[ -n "$chosen" ] || kubelet down
}

# guide TEXT [PAGE]: prints the guide's first block of commands that contains TEXT.
guide() { awk -v RS= -v text="$1" '/^    / && index($0, text) { print; found = 1; exit } END { exit !found }' "${2:-$copy/README.md}" || die "the guide lacks $1"; }

# follow: runs the commands on its input as the guide's reader, whose key is one that the model's stand-in knows.
follow() {
	kubelet run env -C "$copy/.." ISSUER=$issuer OPENAI_API_KEY=sk-real-1234567890-writer \
		bash -euo pipefail -c "PATH=\$0:\$PATH; $(cat)" "${hexrd%/*}"
}

# serve NAME COMMAND...: runs a server beside the kubelet, until the cluster stops.
serve() { kubelet run env -C "$dir/state" setsid -f "${@:2}" >"$dir/state/log/$1.log" 2>&1; }

leader() { operator status -o json | sed -E 's/.*"leader":"([^"]*)".*/\1/'; }
stored() { kubectl -n acme logs loop | sed -n 's/^stored //p'; }
stored_more_than() { [ "$(stored | wc -l)" -gt "$1" ]; }

# await_nodes [COUNT]
await_nodes() {
	local count=${1:-3}
	eventually prints "^(true ?){$count}$" kubectl get pods -l app.kubernetes.io/component=node -o 'jsonpath={..containerStatuses[0].ready}'
	eventually prints "can lose $((count / 2)) more of $count" operator status
}

await_agent() {
	await_nodes
	eventually stored_more_than $(($(stored | wc -l) + 2))
}

expect_no_errors() {
	await_agent
	! kubectl -n acme logs loop --timestamps | grep -v ' stored ' >&2 || die "the agent saw errors"
}

# expect_writes: the cluster must have each of the agent's writes whose number is on the input.
expect_writes() {
	agent busybox sh -c 'while read -r n; do [ "$(hexrd get loop/$n)" = value-$n ] || exit 1; done' || die "an acknowledged write is missing"
}

start_kubernetes() {
	kubelet up
	kubelet load hexrd hexrd:v1
	kubelet run ctr --namespace k8s.io images tag localhost/hexrd:v1 localhost/hexrd:v2 >/dev/null
	kubelet load hexrd shell:v1 busybox
	kubelet load hexrd-crew crew:v1
	cp -RL .. "$copy"
	cp ../../docs/deploy-agent.md "$copy"
	sed -i '/^```console/,/^```$/{/^\$ /!d; s/^\$ /    /}' "$copy"/*.md # a transcript becomes a block of commands
	sed -i -E "s#REGISTRY/(hexrd|crew):VERSION#localhost/\1:v1#; s#TRUST-DOMAIN#prod.example#; s#CLASS#spire#; s#--image=busybox#--image=localhost/shell:v1#
		/^    helm install/s#\$# --set spread=,resources.requests.cpu=100m#" "$copy/README.md" "$copy"/kubernetes/{,crew/}*.yaml "$copy"/kubernetes/crew/*.patch
	for namespace in hexrd acme; do
		kubectl create namespace $namespace --save-config
		kubectl -n $namespace create quota compute --hard requests.cpu=2,requests.memory=4Gi,limits.memory=16Gi
	done
}

# start_example FILE: runs one of ../kubernetes. It must meet the strictest Pod Security level.
start_example() {
	kubectl label namespace acme pod-security.kubernetes.io/warn=restricted
	sed 's#REGISTRY/RESEARCHER:VERSION#localhost/pause:1#' "$copy/kubernetes/$1" | kubectl -n acme apply --warnings-as-errors -f -
	kubectl label namespace acme pod-security.kubernetes.io/warn-
	kubectl -n acme wait deploy --all --for condition=Available --timeout 4m
}

expect_archive() {
	expect 'audit_keep +2160h' operator settings get
	eventually prints '^archive +[0-9]' operator status
}

install_builtin() {
	kubectl label namespace hexrd pod-security.kubernetes.io/enforce=restricted
	choose_kms
	guide identity=builtin | follow
	expect '^awskms:.* opens this node' kubectl exec hexrd-0 -- hexrd unseal test
	expect_archive
}

install_spire() {
	kubelet spire "$spire"
	guide_values file >"$dir/state/hexrd-values.yaml"
	# The default spread can't be met on one machine. The upgrade that corrects it must still initialize the cluster.
	guide spireClass= | sed 's/--wait//; s/spread=,//' | follow
	expect 'not initialized yet' chart upgrade --reuse-values --set spread=
	kubectl delete statefulset hexrd --cascade=foreground
	chart upgrade --reuse-values --wait
	start_example agent.yaml
	expect_archive
}

start_agent() {
	local env volume
	if [ "$mode" != spire ]; then
		env='{name: HEXR_CA_FILE, value: /run/id/ca.pem}, {name: HEXR_OIDC_TOKEN_FILE, value: /run/id/token},
		     {name: HEXR_ADDR, value: "hexrd-0.hexrd.svc:7443,hexrd-1.hexrd.svc:7443,hexrd-2.hexrd.svc:7443"}'
		volume='projected: {sources: [{configMap: {name: hexrd-ca}}, {serviceAccountToken: {path: token, audience: "hexrd://prod.example"}}]}'
	else
		# This agent uses the headless Service, whose cached DNS answers name deleted pods.
		env='{name: SPIFFE_ENDPOINT_SOCKET, value: "unix:///run/id/spire-agent.sock"}, {name: HEXR_ADDR, value: "hexrd.hexrd.svc:7443"}'
		volume='csi: {driver: csi.spiffe.io, readOnly: true}'
	fi
	kubectl -n acme create configmap loop --from-file loop.sh
	kubectl -n acme apply -f - <<-END
		apiVersion: v1
		kind: Pod
		metadata: {name: loop, labels: {hexrd: agent}}
		spec:
		  restartPolicy: Never
		  containers:
		  - name: loop
		    image: localhost/shell:v1
		    command: [busybox, sh, /script/loop.sh]
		    resources: {requests: {cpu: 500m}, limits: {memory: 256Mi}} # without a request, starting pods starve its handshakes
		    env: [${env//[$'\n\t']/}]
		    volumeMounts: [{name: id, mountPath: /run/id}, {name: script, mountPath: /script}]
		  volumes: [{name: id, $volume}, {name: script, configMap: {name: loop}}]
	END
	kubectl -n acme wait pod/loop --for condition=Ready --timeout 4m
}

# lose OBJECT...: deletes claims and their pods, and waits until they are gone. kubectl's own wait would hang
# if the StatefulSet recreated one of them between kubectl's get and its watch.
lose() {
	local uids
	uids=$(kubectl get "$@" -o 'jsonpath={.items[*].metadata.uid}')
	kubectl delete "$@" --wait=false
	eventually are_gone "$uids"
}

# are_gone UIDS: reports whether no claim or pod has one of these UIDs.
are_gone() {
	output=$(kubectl get pvc,pods -o 'jsonpath={.items[*].metadata.uid}') || return 1
	! grep -qE "${1// /|}" <<<"$output"
}

# readmit POD: without SPIRE, a node with an empty volume needs a token.
readmit() {
	[ "$mode" != spire ] || return 0
	kubectl patch secret hexrd-join-tokens -p "stringData: {$1: $(operator token create "$1" --replace)}"
	kubectl delete pod "$1"
}

test_first_secret() {
	guide example=true | follow
	eventually prints /agent/ kubectl exec deploy/hexrd-example -- hexrd whoami # SPIRE may issue the default ID first
	printf hello | kubectl exec -i deploy/hexrd-example -- hexrd put greeting
	expect '^hello$' kubectl exec deploy/hexrd-example -- hexrd get greeting
	for n in 0 1 2; do
		! prints 'refused: .*token' kubectl logs hexrd-$n || die "hexrd-$n was refused during init: $output"
	done
	start_agent
	expect_no_errors
}

test_deleted_leader() {
	kubectl delete pod "$(leader)"
	expect_no_errors
}

test_renewal() {
	local certificate=(kubectl get secret/hexrd-certificates -o 'jsonpath={.data.hexrd-0\.pem}') before
	before=$("${certificate[@]}")
	follow <<<'hexrd cert renew --dir ~/hexrd-ca --ttl 365d' # the pods' certificates end with the CA, so a renewal would keep them
	guide 'cert renew' | follow
	[ "$("${certificate[@]}")" != "$before" ] || die "the pods still get the old certificates"
}

test_rolling_upgrade() {
	chart upgrade --reuse-values --wait --set image=localhost/hexrd:v2,backup.separate=false # the default, which the guide changes
	kubectl rollout status statefulset/hexrd --timeout 4m
	expect '^(localhost/hexrd:v2 ?){3}$' kubectl get pods -l app.kubernetes.io/component=node -o 'jsonpath={..spec.containers[0].image}'
	expect_no_errors
}

# Prometheus has no identity. With no operator to configure it, it finds the ServiceMonitor's port in DNS.
test_metrics() {
	local port api=http://127.0.0.1:9090/api/v1
	kubectl apply -f monitoring.yaml
	kubectl wait --for condition=established -f monitoring.yaml
	guide metrics.port= ../../docs/monitor.md | follow
	port=$(kubectl get servicemonitor/hexrd -o 'jsonpath={.spec.endpoints[0].port}')
	kubectl get prometheusrule/hexrd -o 'jsonpath={.spec}' >"$dir/state/rules.json"
	cat >"$dir/state/prometheus.yaml" <<-END
		global: {scrape_interval: 2s}
		rule_files: [rules.json]
		scrape_configs: [{job_name: hexrd, dns_sd_configs: [{names: [_$port._tcp.hexrd-nodes.hexrd.svc.cluster.local], refresh_interval: 2s}]}]
	END
	serve prometheus "$tools/prometheus/usr/bin/prometheus" --config.file prometheus.yaml --storage.tsdb.path tsdb --web.listen-address 127.0.0.1:9090
	eventually prints ',"3"]' kubelet run curl -s $api/query -d 'query=sum(hexrd_raft_has_leader)'
	expect HexrdNoLeader kubelet run curl -s $api/rules
	expect_no_errors
}

# A node without its key volume stays down, which is the moment to try an upgrade.
test_lost_volume() {
	lose pvc/key-hexrd-0 pod/hexrd-0
	eventually prints 'hexrd recovery open' kubectl logs hexrd-0
	expect 'would cost the quorum' chart upgrade --reuse-values --set image=localhost/hexrd:v1
	lose pvc/data-hexrd-0 pod/hexrd-0
	readmit hexrd-0
	expect_no_errors
}

# The leader survives, so it has every acknowledged write.
test_two_lost_volumes() {
	local survivor lost
	survivor=$(leader)
	mapfile -t lost < <(printf 'hexrd-%s\n' 0 1 2 | grep -vx "$survivor")
	lose "${lost[@]/#/pvc/data-}" "${lost[@]/#/pod/}"
	eventually prints 'no quorum' operator status
	kubectl exec "$survivor" -- hexrd recover --yes
	eventually prints "leader +$survivor" operator status
	for pod in "${lost[@]}"; do readmit "$pod"; done
	operator open
	await_agent
	stored | expect_writes
	printf recovered | agent hexrd put last
	eventually prints '^recovered$' agent busybox cat /dev/shm/loop/last
}

# steps: prints all steps of the current mode.
steps() {
	if [ "$mode" = upgrade ]; then
		echo start_kubernetes install_release test_{upgrade_with_reused_values,upgrade_with_old_values,replaced_node}
		return
	fi
	echo start_kubernetes "install_$mode"
	[ "$mode" = spire ] || echo test_hidden_keys
	echo test_roles
	[ "$mode" = builtin ] || echo test_identities test_restarts
	echo stop_crew
	[ "$mode" = builtin ] || echo test_hidden_keys_with_spire
	echo test_{first_secret,deleted_leader,upgrade_backup,rolling_upgrade}
	[ "$mode" = builtin ] || echo test_metrics
	[ "$mode" = spire ] || echo test_renewal
	echo test_{more_nodes,fewer_nodes}
	if [ "$mode" = builtin ]; then echo test_stolen_volumes; else echo test_lost_volume; fi
	echo test_{two_lost_volumes,restore}
}

trap finish EXIT
for mode in $modes; do
	for task in ${chosen:-$(steps)}; do
		step "${task//_/ }"
		"$task" >/dev/null
	done
	[ -z "$chosen" ] || exit 0
	step "passed, with $(stored | wc -l) acknowledged writes"
	kubelet down
done
