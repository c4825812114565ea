{{- /* The volumes of the backups and of the archive, if the values choose them. */ -}}
{{- range $volume, $place := dict "backups" (include "hexrd.backupTo" .) "archive" (include "hexrd.archiveTo" .) }}
{{- if include "hexrd.mountPath" $place }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $.Release.Name }}-{{ $volume }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "hexrd.labels" $ | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep} # `helm uninstall` leaves it alone
spec: {{- include "hexrd.claim" (list $ $.Values.storage.size) | nindent 2 }}
{{- end }}
{{- end }}
