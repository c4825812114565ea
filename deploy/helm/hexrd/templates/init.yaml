{{- if and .Values.init (or .Release.IsInstall (include "hexrd.initPending" .)) }}
# Begins the cluster, once. It is no Helm hook, since `helm install --wait` runs hooks after the nodes are ready, and
# they wait for this. Where the volumes of an earlier release are still there, it finds their cluster and ends.
# An upgrade replaces a Job that has not succeeded yet. The new one needs another name, because Jobs are immutable.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-init{{ if .Release.IsUpgrade }}-{{ .Release.Revision }}{{ end }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "hexrd.labels" . | nindent 4 }}
spec:
  backoffLimit: 100000 # a Job that gave up would be deleted, and no upgrade would replace it
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      annotations: {{ include "hexrd.podAnnotations" (list . "operator") }}
      labels:
        {{- include "hexrd.podLabels" (list . "operator") | nindent 8 }}
    spec:
      serviceAccountName: {{ .Release.Name }}-operator
      automountServiceAccountToken: false
      restartPolicy: OnFailure # until the nodes run
      {{- include "hexrd.pod" . | nindent 6 }}
      containers:
      - name: init
        image: {{ .Values.image }}
        args:
        - init
        - --addr={{ include "hexrd.nodes" . | splitList "," | first }}
        {{- if include "hexrd.archiveTo" . }}
        - --with-archiver # a new cluster keeps archived audit rows for 90 days
        {{- end }}
        {{- if include "hexrd.spire" . }}
        - --join-without-token # SPIRE gives node identities only to this release's pods
        {{- else }}
        - --from=/run/tokens
        - --wait=10m
        - --cert=$(HEXR_CERT_FILE)
        - --key=$(HEXR_KEY_FILE)
        - --bundle=$(HEXR_CA_FILE)
        {{- end }}
        env:
        {{- include "hexrd.env" (list . "operator") | nindent 8 }}
        resources: {{ toJson (.Values.serviceResources | default dict) }}
        securityContext: {{- include "hexrd.containerSecurity" . | nindent 10 }}
        volumeMounts:
        - {{ include "hexrd.identityMount" . }}
        - {name: tokens, mountPath: /run/tokens, readOnly: true}
      volumes:
      - name: tokens
        secret:
          secretName: {{ .Release.Name }}-join-tokens
          optional: {{ include "hexrd.spire" . | default false }}
          items:
          {{- range until (int .Values.nodes) }}
          - {key: {{ $.Release.Name }}-{{ . }}, path: {{ $.Release.Name }}-{{ . }}/join-token}
          {{- end }}
      {{- include "hexrd.identityVolume" (list . "operator") | nindent 6 }}
{{- end }}
