# shellcheck shell=bash
# The steps of pods.sh for the guide's agent with roles.

replicas=6
answer='headline: writer' # the model says this only if it got the real key

crew() { kubectl -n acme "$@"; }
crew_pods() { crew get pods -l app=crew -o name; }
promised() { grep -E '^(researcher|writer): ' ../README.md; }
rounds() { crew logs "$1" -c agent | grep -cxF "$answer" || true; }
rounds_exceed() { [ "$(rounds "$1")" -gt "$2" ]; }
crew_is_complete() { [ "$(crew_pods | wc -l)" = $replicas ]; }

# Starts OpenAI's stand-in, and changes the example to call it every few seconds from each replica.
# The agent waits longer for a late role than usual, since this machine may need minutes to start all replicas.
prepare_crew() {
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout "$dir/state/tls.key" -out "$dir/state/tls.pem" \
		-subj /CN=model -addext subjectAltName=DNS:api.openai.com 2>/dev/null
	serve model python3 "$PWD/../../test/spire/model.py" 10.244.0.1 8443
	eventually grep -q listening "$dir/state/log/model.log"
	crew create configmap model --from-file "$dir/state/tls.pem"
	sed -i -e "/^spec:/a\  replicas: $replicas" \
		-e 's#/crew.py]#-c, "import crew, hexr._arrivals as late; late.YOUTH = late.WAIT = 600; crew.PAUSE_SECONDS = 2; crew.main()"]#' \
		-e 's#\[broker]#[broker, --connect-to, "api.openai.com:443=10.244.0.1:8443", --private, 10.244.0.1/32, --upstream-ca, /model/tls.pem]#' \
		-e '/volumeMounts:/a\        - {name: model, mountPath: /model}' \
		-e '/volumes:/a\      - {name: model, configMap: {name: model}}' "$copy/kubernetes/crew/$mode.yaml"
}

# Waits for another round in each replica. No replica, present or past, may have logged anything but what the guide promises.
expect_crew_works() {
	local pod line
	crew rollout status deploy/crew --timeout 4m
	eventually crew_is_complete
	for pod in $(crew_pods); do
		eventually rounds_exceed "$pod" "$(rounds "$pod")"
		while read -r line; do expect "^$line$" crew logs "$pod" -c agent; done < <(promised)
	done
	expect '^[0 ]+$' crew get pods -l app=crew -o 'jsonpath={..containerStatuses[*].restartCount}'
	mkdir -p "$dir/state/log/crew"
	cp -alf "$dir"/state/log/pods/acme_crew-* "$dir/state/log/crew" # hard links outlive their pods
	for pod in "$dir"/state/log/crew/*; do # a broker may exit until it has its SVID, but not afterwards
		[ "$(cat "$pod"/broker/*.log | grep -c 'broker runs')" -le 1 ] || die "the broker of ${pod##*/} restarted"
	done
	! crew_log | grep -vxF -e "$answer" -e "$(promised)" >&2 || die "the crew saw errors"
	step "$(crew_log | grep -cxF "$answer") rounds of 8 calls so far, and none failed" >&2
}

crew_log() { cut -d' ' -f4- "$dir"/state/log/crew/*/agent/*.log; }

# svids POD CONTAINER: prints the paths of the SVIDs that SPIRE gives to that container. It knows a caller by its cgroups.
svids() {
	local id
	id=$(crew get "$1" -o json | jq -r --arg name "$2" '.status | .. | select(.name? == $name).containerID // empty')
	kubelet run sh -c 'for cgroup in $(find /sys/fs/cgroup -name "$0"); do echo $$ >"$cgroup/cgroup.procs"; done; exec "$@"' "${id#*//}" \
		"$spire/spire-agent" api fetch x509 -socketPath /run/spire/public/spire-agent.sock | sed -n 's#^SPIFFE ID:.*prod.example##p' | sort | xargs
}

test_roles() {
	local pod
	prepare_crew
	if [ "$mode" = spire ]; then
		[ "$(guide roles= | wc -l)" -le 5 ] || die "the example takes more than five commands"
		# The writer's SVID comes only when every replica runs, as it may by chance.
		guide roles= | sed 's#,acme/crew/writer##' | follow
		eventually crew_is_complete
		for pod in $(crew_pods); do eventually prints '^researcher: ' crew logs "$pod" -c agent; done
		guide roles= | grep 'helm upgrade' | follow
		sed -n 's/^#   //p' ../kubernetes/agent.yaml | follow
	else
		guide '--broker acme/crew' | follow
		guide roles= | grep 'hexrd put' | follow
		crew apply -f "$copy/kubernetes/crew/builtin.yaml"
	fi
	expect_crew_works
	[ "$mode" = builtin ] || expect '^researcher writer$' key_users
}

# key_users: prints the roles that the audit log shows for requests with hidden keys.
key_users() {
	local auditor=$dir/state/auditor
	mkdir -p "$auditor"
	kubelet run "$spire/spire-server" x509 mint -socketPath /run/spire/server.sock -spiffeID spiffe://prod.example/hexr/auditor/check -write "$auditor" >/dev/null
	kubelet run "$hexrd" audit query --operation use -o json --addr hexrd-0.hexrd.svc.cluster.local:7443 \
		--cert "$auditor/svid.pem" --key "$auditor/key.pem" --bundle "$auditor/bundle.pem" | jq -r '.caller | split("/")[-1]' | sort -u | xargs
}

# Checks the guide's identities, and what it says about the default ID.
test_identities() {
	local pod roles
	pod=$(crew_pods | tail -n 1) roles=$(echo /agent/acme/crew/{main,researcher,writer})
	expect "^$roles$" svids "$pod" agent
	expect "^$roles /hexr/broker/acme/crew$" svids "$pod" broker

	# Another service account gets no role and no broker.
	crew run broker --image localhost/pause:1 --override-type strategic \
		--overrides '{"spec": {"containers": [{"name": "broker", "resources": {"limits": {"cpu": "200m", "memory": "256Mi"}}}]}}'
	crew wait pod/broker --for condition=Ready --timeout 4m
	eventually prints '^/ns/acme/sa/default$' svids pod/broker broker
	crew label pod/broker hexrd=agent
	eventually prints '^/agent/acme/default/main$' svids pod/broker broker
	crew delete pod/broker

	guide default-id.yaml | follow
	eventually prints "^$roles /ns/acme/sa/crew$" svids "$pod" agent
	# From here on the chart's pods have a default ID too, as with older releases of SPIRE's chart.
	kubectl patch clusterspiffeid/default --type merge -p 'spec: {fallback: false}'
	for pod in $(crew_pods); do expect /agent/acme/crew/main crew exec "$pod" -c agent -- hexrd whoami; done
}

test_restarts() {
	kubectl rollout restart statefulset/hexrd
	guide await-roles.patch | follow # restarts the crew, whose pods now have a default ID that may come first
	kubectl rollout status statefulset/hexrd --timeout 6m
	expect_crew_works
}

stop_crew() { crew delete deploy/crew --cascade=foreground; }
