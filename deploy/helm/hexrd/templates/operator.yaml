{{- $backupTo := .Values.backup.separate | empty | ternary (include "hexrd.backupTo" .) "" }}
{{- $mountPath := include "hexrd.mountPath" $backupTo -}}
# Backs up the cluster unless backup.separate is set, and is where people run commands as an operator:
# kubectl exec deploy/{{ .Release.Name }}-operator -- hexrd members
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-operator
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "hexrd.labels" . | nindent 4 }}
spec:
  replicas: 1
  strategy: {type: Recreate} # one volume, one schedule
  selector:
    matchLabels:
      {{- include "hexrd.labels" . | nindent 6 }}
      app.kubernetes.io/component: operator
      app: {{ .Release.Name }}-operator
  template:
    metadata:
      annotations: {{ include "hexrd.podAnnotations" (list . "operator") }}
      labels:
        {{- include "hexrd.podLabels" (list . "operator") | nindent 8 }}
        app: {{ .Release.Name }}-operator
    spec:
      serviceAccountName: {{ .Release.Name }}-operator
      automountServiceAccountToken: false
      {{- include "hexrd.pod" . | nindent 6 }}
      containers:
      - name: hexrd
        image: {{ .Values.image }}
        args: {{ if $backupTo }}{{ include "hexrd.backupArgs" . }}{{ else }}[pause]{{ end }}
        env:
        {{- include "hexrd.env" (list . "operator") | nindent 8 }}
        resources: {{ toJson (.Values.serviceResources | default dict) }}
        securityContext: {{- include "hexrd.containerSecurity" . | nindent 10 }}
        volumeMounts:
        - {{ include "hexrd.identityMount" . }}
        - {name: tmp, mountPath: /tmp}
        {{- if $mountPath }}
        - {name: backups, mountPath: {{ $mountPath }}}
        {{- end }}
      volumes:
      {{- include "hexrd.identityVolume" (list . "operator") | nindent 6 }}
      - {name: tmp, emptyDir: {}}
      {{- if $mountPath }}
      - {name: backups, persistentVolumeClaim: {claimName: {{ .Release.Name }}-backups}}
      {{- end }}
