{{- /* What several templates share. */ -}}

{{- define "hexrd.labels" -}}
app.kubernetes.io/name: hexrd
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- /* Where clients find the nodes that are ready: one name with an address for each. */ -}}
{{- define "hexrd.clients" -}}
{{ .Release.Name }}.{{ .Release.Namespace }}.svc:7443
{{- end }}

{{- /* Where each node is, also before it is ready. */ -}}
{{- define "hexrd.nodes" -}}
{{ range $i := until (int .Values.nodes) }}{{ if $i }},{{ end }}{{ $.Release.Name }}-{{ $i }}.{{ $.Release.Name }}-nodes.{{ $.Release.Namespace }}.svc:7443{{ end }}
{{- end }}

{{- /* The claim of a volume: of the release and a size. */ -}}
{{- define "hexrd.claim" -}}
accessModes: [ReadWriteOnce]
{{- with (index . 0).Values.storage.class }}
storageClassName: {{ . }}
{{- end }}
resources: {requests: {storage: {{ index . 1 }}}}
{{- end }}

{{- define "hexrd.podSecurity" -}}
runAsNonRoot: true
runAsUser: 65532
runAsGroup: 65532
fsGroup: 65532
fsGroupChangePolicy: OnRootMismatch # only an empty volume is opened to the group
seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "hexrd.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}

{{- /* SPIRE's socket, by its CSI driver: a volume, where it is mounted, and the variable that names it. */ -}}
{{- define "hexrd.spireVolume" -}}
{name: spire, csi: {driver: csi.spiffe.io, readOnly: true}}
{{- end }}

{{- define "hexrd.spireMount" -}}
{name: spire, mountPath: /run/spire, readOnly: true}
{{- end }}

{{- define "hexrd.spireVariable" -}}
{name: SPIFFE_ENDPOINT_SOCKET, value: "unix:///run/spire/spire-agent.sock"}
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
