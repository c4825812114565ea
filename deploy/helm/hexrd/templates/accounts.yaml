apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "hexrd.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.serviceAccountAnnotations.node }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .Release.Name }}-operator
  labels: {{- include "hexrd.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.serviceAccountAnnotations.operator }}
