{{- if and .Values.init .Release.IsInstall }}
# Begins the cluster, once. It is no Helm hook, since `helm install --wait` runs hooks after the nodes are ready, and
# they wait for this. Where the volumes of an earlier release are still there, it finds their cluster and ends.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-init
  labels: {{- include "hexrd.labels" . | nindent 4 }}
spec:
  backoffLimit: 20
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels:
        {{- include "hexrd.labels" . | nindent 8 }}
        app.kubernetes.io/component: operator
    spec:
      serviceAccountName: {{ .Release.Name }}-operator
      automountServiceAccountToken: false
      restartPolicy: OnFailure # until the nodes run
      securityContext: {{- include "hexrd.podSecurity" . | nindent 8 }}
      containers:
      - name: init
        image: {{ .Values.image }}
        # SPIRE gives nodes' identities to this release's pods alone, so these need no token to join.
        args: [init, --join-without-token, --addr, "{{ include "hexrd.nodes" . | splitList "," | first }}"]
        env:
        - {{ include "hexrd.spireVariable" . }}
        securityContext: {{- include "hexrd.containerSecurity" . | nindent 10 }}
        volumeMounts:
        - {{ include "hexrd.spireMount" . }}
      volumes:
      - {{ include "hexrd.spireVolume" . }}
{{- end }}
