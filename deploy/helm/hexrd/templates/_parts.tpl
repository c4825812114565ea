{{- /* What several templates share. */ -}}

{{- define "hexrd.labels" -}}
app.kubernetes.io/name: hexrd
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- /* Not empty if SPIRE issues the identities. `helm upgrade --reuse-values` leaves out the values that an older chart lacked. */ -}}
{{- define "hexrd.spire" -}}
{{ if eq (.Values.identity | default "spire") "spire" }}true{{ end }}
{{- end }}

{{- /* The address of each node's own Service. */ -}}
{{- define "hexrd.nodes" -}}
{{ range $i := until (int .Values.nodes) }}{{ if $i }},{{ end }}{{ $.Release.Name }}-{{ $i }}.{{ $.Release.Namespace }}.svc:7443{{ end }}
{{- end }}

{{- /* Not empty while an init Job from an earlier revision has yet to succeed. */ -}}
{{- define "hexrd.initPending" -}}
{{- if .Release.IsUpgrade }}
{{- range (lookup "batch/v1" "Job" .Release.Namespace "").items }}
{{- if and (regexMatch (printf "^%s-init(-[0-9]+)?$" $.Release.Name) .metadata.name) (not .status.succeeded) }}true{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "hexrd.backupArgs" -}}
[backup, run, --to, {{ include "hexrd.backupTo" . | quote }}, --every, {{ .Values.backup.every }}, --keep, "{{ .Values.backup.keep }}"]
{{- end }}

{{- /* The claim of a volume: of the release and a size. */ -}}
{{- define "hexrd.claim" -}}
accessModes: [ReadWriteOnce]
{{- with (index . 0).Values.storage.class }}
storageClassName: {{ . }}
{{- end }}
resources: {requests: {storage: {{ index . 1 }}}}
{{- end }}

{{- /* A map with its values as strings, since --set turns "true" into a boolean. */ -}}
{{- define "hexrd.strings" -}}
{{- range $name, $value := . | default dict }}
{{ quote $name }}: {{ kindIs "float64" $value | ternary (toJson $value) $value | quote }}
{{- end }}
{{- end }}

{{- /* With builtin: the trust domain of `hexrd cert manifest`, or else of the values. Empty if neither has it. */ -}}
{{- define "hexrd.trustDomain" -}}
{{ lookup "v1" "ConfigMap" .Release.Namespace (print .Release.Name "-ca") | dig "data" "trust-domain" (.Values.trustDomain | default "") }}
{{- end }}

{{- /* A comment that takes the place of pods which could not log in, or else nothing. Failing would also stop the nodes' upgrades. */ -}}
{{- define "hexrd.cannotLogIn" -}}
{{- if not (or (include "hexrd.spire" .) (include "hexrd.trustDomain" .)) -}}
# The provisioners and the example are left out: set trustDomain to the name that you gave to `hexrd cert init`.
{{- end }}
{{- end }}

{{- /* Not empty if a pod is ready. It takes the release and the pod's name. */ -}}
{{- define "hexrd.podReady" -}}
{{- $pod := lookup "v1" "Pod" (index . 0).Release.Namespace (index . 1) }}
{{- range dig "status" "conditions" list $pod }}
{{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) }}true{{ end }}
{{- end }}
{{- end }}

{{- /* What every pod's spec contains. */ -}}
{{- define "hexrd.pod" -}}
enableServiceLinks: false
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- include "hexrd.strings" . | trim | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
securityContext:
  runAsNonRoot: true
  {{- if not .Values.platformUser }}
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch # only an empty volume is opened to the group
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "hexrd.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}

{{- define "hexrd.identityMount" -}}
{name: identity, mountPath: /run/{{ if include "hexrd.spire" . }}spire{{ else }}hexrd{{ end }}, readOnly: true}
{{- end }}

{{- /* The next four take the release and a component: node, agent, or the class of a service. */ -}}
{{- define "hexrd.podLabels" -}}
{{- $root := index . 0 }}{{ $component := index . 1 -}}
{{ include "hexrd.labels" $root }}
app.kubernetes.io/component: {{ $component }}
{{- include "hexrd.strings" (dig $component dict ($root.Values.podLabels | default dict)) }}
{{- end }}

{{- define "hexrd.podAnnotations" -}}
{{- $root := index . 0 }}{{ $component := index . 1 -}}
{{ include "hexrd.strings" (dig $component dict ($root.Values.podAnnotations | default dict)) | fromYaml | toJson }}
{{- end }}

{{- /* A pod gets only its own component's keys. */ -}}
{{- define "hexrd.identityVolume" -}}
{{- $root := index . 0 }}{{ $component := index . 1 }}{{ $release := $root.Release.Name -}}
- name: identity
  {{- if include "hexrd.spire" $root }}
  csi: {driver: csi.spiffe.io, readOnly: true}
  {{- else }}
  projected:
    defaultMode: 0440
    sources:
    - configMap: {name: {{ $release }}-ca}
    {{- if eq $component "agent" "provisioner" }}
    - serviceAccountToken: {path: token, expirationSeconds: 600, audience: "hexrd://{{ include "hexrd.trustDomain" $root }}"}
    {{- else }}
    - secret:
        name: {{ $release }}-certificates
        items:
        {{- range eq $component "node" | ternary (until (int $root.Values.nodes)) (list $component) }}
        - {key: {{ $release }}-{{ . }}.pem, path: {{ $release }}-{{ . }}.pem}
        - {key: {{ $release }}-{{ . }}.key, path: {{ $release }}-{{ . }}.key}
        {{- end }}
    {{- end }}
  {{- end }}
{{- end }}

{{- define "hexrd.env" -}}
{{- $root := index . 0 }}{{ $component := index . 1 -}}
- {name: {{ eq $component "node" | ternary "HEXRD_JOIN" "HEXR_ADDR" }}, value: "{{ include "hexrd.nodes" $root }}"}
{{- if include "hexrd.spire" $root }}
- {name: SPIFFE_ENDPOINT_SOCKET, value: "unix:///run/spire/spire-agent.sock"}
{{- else if eq $component "node" }}
- {name: HEXRD_BUNDLE, value: /run/hexrd/ca.pem}
- {name: HEXRD_CERT, value: /run/hexrd/$(POD).pem}
- {name: HEXRD_KEY, value: /run/hexrd/$(POD).key}
{{- else if eq $component "agent" "provisioner" }}
- {name: HEXR_CA_FILE, value: /run/hexrd/ca.pem}
- {name: HEXR_OIDC_TOKEN_FILE, value: /run/hexrd/token}
{{- else }}
- {name: HEXR_CA_FILE, value: /run/hexrd/ca.pem}
- {name: HEXR_CERT_FILE, value: /run/hexrd/{{ $root.Release.Name }}-{{ $component }}.pem}
- {name: HEXR_KEY_FILE, value: /run/hexrd/{{ $root.Release.Name }}-{{ $component }}.key}
{{- end }}
{{- range dig $component list ($root.Values.extraEnv | default dict) }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{- /* How a ClusterSPIFFEID begins: of a release and a name. All releases for one SPIRE use the same names, so that Helm refuses
       a second one. Its pods would be operators of the first, and could join it as nodes. */ -}}
{{- define "hexrd.identity" -}}
{{- $root := index . 0 -}}
apiVersion: spire.spiffe.io/v1alpha1
kind: ClusterSPIFFEID
metadata:
  name: hexrd-{{ index . 1 }}{{ with $root.Values.spireClass }}-{{ . }}{{ end }}
  labels: {{- include "hexrd.labels" $root | nindent 4 }}
spec:
  {{- with $root.Values.spireClass }}
  className: {{ . }}
  {{- end }}
{{- end }}

{{- /* How many reads fill a volume of storage.size with audit rows of 60 bytes, in millions. docs/plan.md has the rule. */ -}}
{{- define "hexrd.millionReads" -}}
{{- $size := toString .Values.storage.size -}}
{{- $unit := regexFind "[A-Za-z]*$" $size -}}
{{- $units := dict "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "Pi" 1125899906842624 -}}
{{- divf (mulf (trimSuffix $unit $size) (get $units $unit | default 1)) 60e6 | floor | int64 -}}
{{- end }}
