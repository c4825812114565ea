# The nodes. A pod keeps its name and its volume for life, and its name is its node ID. They start together: the first
# one begins a cluster only once all of them say that they have none.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "hexrd.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-nodes
  replicas: {{ .Values.nodes }}
  podManagementPolicy: Parallel
  minReadySeconds: 20 # an upgrade must outlast DNS caches, or the headless Service resolves only to deleted pods
  selector:
    matchLabels: &node
      {{- include "hexrd.labels" . | nindent 6 }}
      app.kubernetes.io/component: node
  template:
    metadata:
      annotations: {{ include "hexrd.podAnnotations" (list . "node") }}
      labels:
        {{- include "hexrd.podLabels" (list . "node") | nindent 8 }}
    spec:
      serviceAccountName: {{ .Release.Name }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 45 # it hands leadership over first
      {{- include "hexrd.pod" . | nindent 6 }}
      {{- with .Values.spread }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: {{ . }}
            labelSelector: {matchLabels: *node}
      {{- end }}
      topologySpreadConstraints: # each pod's own Service turns off the scheduler's default spreading
      - topologyKey: topology.kubernetes.io/zone
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway # a cluster may have no zones, and a volume cannot leave its own
        labelSelector: {matchLabels: *node}
      containers:
      - name: hexrd
        image: {{ .Values.image }}
        args: [start]
        env:
        - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: HEXRD_BIND, value: ":7443"}
        - {name: HEXRD_ADVERTISE, value: "$(POD).{{ .Release.Namespace }}.svc:7443"}
        - {name: HEXRD_TOKEN_FILE, value: /run/tokens/$(POD)}
        {{- include "hexrd.env" (list . "node") | nindent 8 }}
        {{- if not (include "hexrd.unsealIsInEnv" .) }}
        - {name: HEXRD_UNSEAL, value: {{ include "hexrd.unseal" . | quote }}}
        {{- end }}
        {{- with (.Values.metrics).port }}
        - {name: HEXRD_METRICS_BIND, value: ":{{ . }}"}
        {{- end }}
        ports:
        - {name: hexrd, containerPort: 7443}
        {{- with (.Values.metrics).port }}
        - {name: metrics, containerPort: {{ . }}}
        {{- end }}
        # Probes need no certificate. A restart helps a node that answers nothing, and no other: one without a leader, say.
        startupProbe: # it answers once its key is open, which waits for the KMS
          httpGet: &live {scheme: HTTPS, port: hexrd, path: /health/live}
          periodSeconds: 2
          failureThreshold: 300
        livenessProbe:
          httpGet: *live
          failureThreshold: 6
        readinessProbe:
          httpGet: {scheme: HTTPS, port: hexrd, path: /health/ready}
          periodSeconds: 2
        resources: {{- toYaml .Values.resources | nindent 10 }}
        securityContext: {{- include "hexrd.containerSecurity" . | nindent 10 }}
        volumeMounts:
        - {{ include "hexrd.identityMount" . }}
        - {name: data, mountPath: /var/lib} # the node makes /var/lib/hexrd, for itself alone
        - {name: key, mountPath: /etc/hexrd}
        - {name: tokens, mountPath: /run/tokens, readOnly: true}
        - {name: tmp, mountPath: /tmp} # for `hexrd backup verify`
      volumes:
      - {name: tokens, secret: {secretName: {{ .Release.Name }}-join-tokens, optional: true}}
      - {name: tmp, emptyDir: {}}
      {{- include "hexrd.identityVolume" (list . "node") | nindent 6 }}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {{- include "hexrd.claim" (list . .Values.storage.size) | nindent 6 }}
  - metadata: {name: key} # also with a KMS: Kubernetes lets no claim change, so a release could never move to one
    spec: {{- include "hexrd.claim" (list . (.Values.storage.keySize | default "1Gi")) | nindent 6 }}
---
# A drain takes one node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "hexrd.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "hexrd.labels" . | nindent 6 }}
      app.kubernetes.io/component: node
