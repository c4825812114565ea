{{- /* What works with the audit beside the nodes, each with an identity of its own. */ -}}
{{- $jobs := list }}
{{- with .Values.archive }}
{{- $args := list "audit" "archive" "--to" . "--every" "10m" }}
{{- range $.Values.archiveReaders }}
{{- $args = concat $args (list "--reader" .) }}
{{- end }}
{{- $jobs = append $jobs (dict "class" "auditor" "args" $args "annotations" $.Values.serviceAccountAnnotations.auditor) }}
{{- end }}
{{- if .Values.witness }}
{{- $jobs = append $jobs (dict "class" "witness" "args" (list "audit" "witness" "--every" "10m") "annotations" dict) }}
{{- end }}
{{- range $jobs }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $.Release.Name }}-{{ .class }}
  labels: {{- include "hexrd.labels" $ | nindent 4 }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: &labels
      {{- include "hexrd.labels" $ | nindent 6 }}
      app.kubernetes.io/component: {{ .class }}
  template:
    metadata:
      labels: *labels
    spec:
      serviceAccountName: {{ $.Release.Name }}-{{ .class }}
      automountServiceAccountToken: false
      securityContext: {{- include "hexrd.podSecurity" $ | nindent 8 }}
      containers:
      - name: hexrd
        image: {{ $.Values.image }}
        args: {{ toJson .args }}
        env:
        - {{ include "hexrd.spireVariable" $ }}
        - {name: HEXR_ADDR, value: "{{ include "hexrd.nodes" $ }}"}
        securityContext: {{- include "hexrd.containerSecurity" $ | nindent 10 }}
        volumeMounts:
        - {{ include "hexrd.spireMount" $ }}
        - {name: tmp, mountPath: /tmp}
      volumes:
      - {{ include "hexrd.spireVolume" $ }}
      - {name: tmp, emptyDir: {}}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $.Release.Name }}-{{ .class }}
  labels: {{- include "hexrd.labels" $ | nindent 4 }}
  annotations: {{ toJson .annotations }}
---
{{ include "hexrd.identity" (list $ .class) }}
  spiffeIDTemplate: "spiffe://{{ `{{ .TrustDomain }}` }}/hexr/{{ .class }}/{{ `{{ .PodSpec.ServiceAccountName }}` }}"
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{ $.Release.Namespace }}}}
  podSelector:
    matchLabels:
      {{- include "hexrd.labels" $ | nindent 6 }}
      app.kubernetes.io/component: {{ .class }}
{{- end }}
