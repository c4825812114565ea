{{- /* Refuses what would fail silently. `helm template` and Argo CD can't look at the cluster, so they skip most of this. */ -}}
{{- $namespace := .Release.Namespace }}
{{- $name := .Release.Name }}
{{- $spire := include "hexrd.spire" . }}

{{- if and (not $spire) (ne .Values.identity "builtin") }}
{{- fail "identity must be builtin or spire" }}
{{- end }}

{{- if and (not $spire) .Values.roles }}
{{- fail "roles needs SPIRE. With identity=builtin, each role logs in with its own token: see \"Roles without SPIRE\" in deploy/README.md" }}
{{- end }}

{{- $tenant := "[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?" }}
{{- range .Values.roles | default list }}
{{- $wellFormed := regexMatch (printf "^%s/[a-z0-9.-]{1,63}/[A-Za-z0-9._-]{1,63}$" $tenant) . }}
{{- if or (not $wellFormed) (ne . (clean .)) }}
{{- fail (printf "roles: %q is not NAMESPACE/SERVICE-ACCOUNT/ROLE. For no roles, use --set-json 'roles=[]'" .) }}
{{- end }}
{{- end }}
{{- range .Values.provisioners | default list }}
{{- if not (regexMatch (printf "^%s$" $tenant) .) }}
{{- fail (printf "provisioners: %q is not a tenant's namespace. For no provisioners, use --set-json 'provisioners=[]'" .) }}
{{- end }}
{{- end }}

{{- with .Values.metrics }}
{{- if and .serviceMonitor (not .port) }}
{{- fail "metrics.serviceMonitor needs a port to scrape: add --set metrics.port=9443" }}
{{- end }}
{{- if eq (int .port) 7443 }}
{{- fail "metrics.port cannot be 7443, where the nodes serve their API" }}
{{- end }}
{{- end }}

{{- if and $spire .Release.IsInstall (not .Values.spireClass) (.Capabilities.APIVersions.Has "spire.spiffe.io/v1alpha1/ClusterSPIFFEID") }}
{{- range (lookup "spire.spiffe.io/v1alpha1" "ClusterSPIFFEID" "" "").items }}
{{- with .spec.className }}
{{- fail (printf "spireClass is empty, so no pod would get an identity. This cluster's SPIRE uses a class: add --set spireClass=%s" .) }}
{{- end }}
{{- end }}
{{- end }}

{{- with and (not $spire) (lookup "v1" "Secret" $namespace (print $name "-certificates")) }}
{{- $lacksBackup := and $.Values.backup.separate (not (hasKey .data (print $name "-backup.pem"))) }}
{{- if or $lacksBackup (not (hasKey .data (printf "%s-%d.pem" $name (sub $.Values.nodes 1)))) }}
{{- fail (printf "some pods have no certificate: run `hexrd cert manifest --dir ~/hexrd-ca --namespace %s --release %s --nodes %v | kubectl apply -f -`, with your CA's directory" $namespace $name $.Values.nodes) }}
{{- end }}
{{- end }}

{{- with and .Release.IsUpgrade (not .Values.forceUpgrade) (not (include "hexrd.initPending" .)) (lookup "apps/v1" "StatefulSet" $namespace $name) }}
{{- if ne (toJson .spec.template.spec.volumes | contains "csi.spiffe.io") (not (empty $spire)) }}
{{- fail "this upgrade changes `identity`, so the nodes would no longer trust each other: pass the values that you installed with" }}
{{- end }}

{{- /* A ready pod is a member. It would still count towards the quorum after Kubernetes has deleted it. */ -}}
{{- $current := int .spec.replicas }}
{{- $wanted := int $.Values.nodes }}
{{- $departing := list }}
{{- range untilStep $wanted $current 1 }}
{{- $pod := print $name "-" . }}
{{- if include "hexrd.podReady" (list $ $pod) }}{{ $departing = append $departing $pod }}{{ end }}
{{- end }}
{{- $stopsCluster := eq $wanted 0 }}
{{- if and $departing (not $stopsCluster) }}
{{- fail (printf "this upgrade lowers `nodes` from %d to %d, but the cluster still counts on %s. To keep every node, add --set nodes=%d. Otherwise run `hexrd members remove` for each departing node and wait until its pod is unready, or accept outages with --set forceUpgrade=true" $current $wanted (join " and " $departing) $current) }}
{{- end }}

{{- /* A rolling update stops the last pod first, even while another is down. If the last pod is the one that is down, or the quorum is
       already lost, the upgrade does no harm and may be the repair. */ -}}
{{- $nodes := int (min $current $wanted) }}
{{- $down := list }}
{{- range until $nodes }}
{{- $pod := print $name "-" . }}
{{- if not (include "hexrd.podReady" (list $ $pod)) }}{{ $down = append $down $pod }}{{ end }}
{{- end }}
{{- if and $down (eq (len $down) (int (div (sub $nodes 1) 2))) (not (has (print $name "-" (sub $nodes 1)) $down)) }}
{{- fail (printf "restarting a node would cost the quorum. First repair %s, or accept an outage with --set forceUpgrade=true" (join " and " $down)) }}
{{- end }}
{{- end }}
