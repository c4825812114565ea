{{- /* The services that run beside the nodes, each with an identity of its own. */ -}}
{{- $jobs := list }}
{{- with and .Values.backup.separate (include "hexrd.backupTo" .) }}
{{- $args := include "hexrd.backupArgs" $ | fromYamlArray }}
{{- $annotations := $.Values.serviceAccountAnnotations.backup | default dict }}
{{- $jobs = append $jobs (dict "class" "backup" "args" $args "annotations" $annotations "volume" "backups" "mountPath" (include "hexrd.mountPath" .)) }}
{{- end }}
{{- with include "hexrd.archiveTo" . }}
{{- $args := list "audit" "archive" "--to" . "--every" "10m" }}
{{- range $.Values.archiveReaders }}
{{- $args = concat $args (list "--reader" .) }}
{{- end }}
{{- $annotations := $.Values.serviceAccountAnnotations.auditor }}
{{- $jobs = append $jobs (dict "class" "auditor" "args" $args "annotations" $annotations "volume" "archive" "mountPath" (include "hexrd.mountPath" .)) }}
{{- end }}
{{- if .Values.witness }}
{{- $jobs = append $jobs (dict "class" "witness" "args" (list "audit" "witness" "--every" "10m") "annotations" dict) }}
{{- end }}
{{- if not (include "hexrd.spire" .) }}
{{- $account := "/var/run/secrets/kubernetes.io/serviceaccount" }}
{{- $args := list "oidc" "sync" "--every" "10s" "--issuer-ca" (print $account "/ca.crt") }}
{{- range .Values.apiServerIssuers }}
{{- $args = concat $args (list "--issuer-token" (print . "=" $account "/token")) }}
{{- end }}
{{- $jobs = append $jobs (dict "class" "keysync" "args" $args "annotations" dict) }}
{{- end }}
{{- range $jobs }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $.Release.Name }}-{{ .class }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "hexrd.labels" $ | nindent 4 }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels:
      {{- include "hexrd.labels" $ | nindent 6 }}
      app.kubernetes.io/component: {{ .class }}
  template:
    metadata:
      annotations: {{ include "hexrd.podAnnotations" (list $ .class) }}
      labels:
        {{- include "hexrd.podLabels" (list $ .class) | nindent 8 }}
    spec:
      serviceAccountName: {{ $.Release.Name }}-{{ .class }}
      automountServiceAccountToken: {{ eq .class "keysync" }}
      {{- include "hexrd.pod" $ | nindent 6 }}
      containers:
      - name: hexrd
        image: {{ $.Values.image }}
        args: {{ toJson .args }}
        env:
        {{- include "hexrd.env" (list $ .class) | nindent 8 }}
        resources: {{ toJson ($.Values.serviceResources | default dict) }}
        securityContext: {{- include "hexrd.containerSecurity" $ | nindent 10 }}
        volumeMounts:
        - {{ include "hexrd.identityMount" $ }}
        - {name: tmp, mountPath: /tmp}
        {{- if .mountPath }}
        - {name: {{ .volume }}, mountPath: {{ .mountPath }}}
        {{- end }}
      volumes:
      {{- include "hexrd.identityVolume" (list $ .class) | nindent 6 }}
      - {name: tmp, emptyDir: {}}
      {{- if .mountPath }}
      - {name: {{ .volume }}, persistentVolumeClaim: {claimName: {{ $.Release.Name }}-{{ .volume }}}}
      {{- end }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $.Release.Name }}-{{ .class }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "hexrd.labels" $ | nindent 4 }}
  annotations: {{ toJson .annotations }}
{{- if include "hexrd.spire" $ }}
---
{{ include "hexrd.identity" (list $ .class) }}
  spiffeIDTemplate: "spiffe://{{ `{{ .TrustDomain }}` }}/hexr/{{ .class }}/{{ `{{ .PodSpec.ServiceAccountName }}` }}"
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{ $.Release.Namespace }}}}
  podSelector:
    matchLabels:
      {{- include "hexrd.labels" $ | nindent 6 }}
      app.kubernetes.io/component: {{ .class }}
{{- end }}
{{- end }}
