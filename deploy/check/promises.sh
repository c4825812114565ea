# shellcheck shell=bash
# The steps of pods.sh that check what the guides promise: an agent sees no key, and a stolen disk opens nothing.

# These keep the AWS SDK to the stand-in, which accepts only the access key `node`.
aws=(AWS_ENDPOINT_URL_KMS=http://10.244.0.1:4599 AWS_EC2_METADATA_DISABLED=true AWS_SECRET_ACCESS_KEY=unchecked)

# guide_values UNSEALER: prints the guide's file of values for this kind of unsealer.
guide_values() { sed -n "/^unseal: $1:/,/^\`\`\`/{/^\`/!p}" ../README.md; }

# Writes the guide's values. Variables stand in for the nodes' cloud role, and volumes for the buckets.
choose_kms() {
	serve kms python3 "$PWD/../../test/harness/kms.py" 10.244.0.1 4599
	eventually grep -q listening "$dir/state/log/kms.log"
	{
		guide_values awskms | sed 's#s3://acme-backups[^"]*#file:/backups/#; s#s3://acme-audit[^"]*#file:/archive/#'
		printf 'extraEnv:\n  node:\n'
		printf '%s\n' "${aws[@]}" AWS_ACCESS_KEY_ID=node | sed -E 's/(.*)=(.*)/  - {name: \1, value: "\2"}/'
	} >"$dir/state/hexrd-values.yaml"
}

routes=$(echo api.{openai,github,stripe,tavily}.com:443=10.244.0.1:9443 | tr ' ' ,)
broker_to_stand_in="s#\[broker]#[broker, --connect-to, '$routes', --private, 10.244.0.1/32, --upstream-ca, /run/hexrd/services.pem]#"

# Writes a .env with four services' keys, and starts their stand-in.
prepare_project() {
	printf '%s\n' {OPENAI_API_KEY=sk-proj-,GITHUB_TOKEN=ghp_,STRIPE_API_KEY=sk_live_,TAVILY_API_KEY=tvly-}"$(openssl rand -hex 18)" PORT=80 >"$dir/state/.env"
	sed 's/=.*/=/' "$dir/state/.env" >"$dir/state/.env.example"
	{ cat ../../test/machines/calls.py; echo 'import signal; print("done", flush=True); signal.pause()'; } >"$dir/state/agent.py"
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout "$dir/state/services.key" -out "$dir/state/services.pem" \
		-subj /CN=services -addext "subjectAltName=$(echo DNS:api.{openai,github,stripe,tavily}.com | tr ' ' ,)" 2>/dev/null
	serve services python3 "$PWD/services.py" 10.244.0.1 9443
	eventually grep -q listening "$dir/state/log/services.log"
}

# Follows docs/deploy-agent.md. The project's files come with the CA's ConfigMap, instead of an image of their own.
test_hidden_keys() {
	local page=$copy/deploy-agent.md
	prepare_project
	guide 'create configmap' "$page" | sed '/create namespace/d; s/$/ --from-file services.pem,agent.py,.env.example/' | follow
	guide '--provisioner acme' "$page" | follow
	guide 'oidc add k8s-broker' "$page" | follow
	guide '--agent acme/assistant' "$page" | expect 'secret but readable +none' follow
	sed -i -e 's#REGISTRY/ASSISTANT:VERSION#localhost/crew:v1\n        workingDir: /run/hexrd#' \
		-e "$broker_to_stand_in" "$copy/kubernetes/agent-login.yaml"
	start_example agent-login.yaml
	guide agent-login.yaml "$page" | follow
	guide 'exec deploy/assistant' "$page" | expect '^hexr~TAVILY_API_KEY$' follow
	expect_hidden_keys assistant
}

test_hidden_keys_with_spire() {
	local page=$copy/deploy-agent.md command
	prepare_project
	follow <<<'kubectl -n acme create configmap project --from-file services.pem,agent.py,.env.example'
	command=$(grep -o '\[hexrd, run, [^]]*]' "$page")
	sed -e 's#REGISTRY/\(.*\):VERSION#localhost/\1:v1#' -e "$broker_to_stand_in" \
		-e "s#\[hexrd, run, .*#$command\n        workingDir: /run/hexrd#" \
		-e '/volumeMounts:/a\        - {name: project, mountPath: /run/hexrd}' \
		-e '/volumes:/a\      - {name: project, configMap: {name: project}}' ../kubernetes/crew/spire.yaml >"$copy/kubernetes/crew/spire.yaml"
	guide 'roles={acme/crew/main}' "$page" | expect 'secret but readable +none' follow
	expect_hidden_keys crew
	stop_crew
}

# expect_hidden_keys DEPLOYMENT
expect_hidden_keys() {
	eventually prints '^done$' kubectl -n acme logs "deploy/$1" -c agent
	[ "$(grep -cE '^(\w+) \w*hexr~\1 200$' <<<"$output")" = 4 ] || die "a key is visible, or did not reach its service: $output"
}

volume_of() { kubectl get pv "$(kubectl get pvc "$1" -o 'jsonpath={.spec.volumeName}')" -o 'jsonpath={.spec.local.path}'; }

# A deleted claim leaves its directory behind.
test_stolen_volumes() {
	local read_disk
	read_disk="${aws[*]} $PWD/../../test/harness/read-disk.sh hexrd-0 $(volume_of data-hexrd-0)/hexrd $(volume_of key-hexrd-0) acme/assistant PORT"
	lose pvc/{data,key}-hexrd-0 pod/hexrd-0
	readmit hexrd-0
	expect_no_errors
	expect AccessDenied follow <<<"AWS_ACCESS_KEY_ID=other $read_disk"
	[ "$(follow <<<"AWS_ACCESS_KEY_ID=node $read_disk 2>log/read-disk.log")" = 80 ] || die "the copy does not open with the KMS either"
}
