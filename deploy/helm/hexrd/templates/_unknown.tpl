{{- /* The keys that the chart reads. Helm shows templates neither values.yaml nor the schema, so they are listed again here.
       The schema can't refuse the others, since a release that has one must still upgrade. */ -}}
{{- define "hexrd.knownValues" -}}
whole: [global, image, imagePullSecrets, identity, trustDomain, apiServerIssuers, nodes, init, unseal, forceUpgrade, archive, archiveReaders,
  witness, spread, nodeSelector, tolerations, priorityClassName, platformUser, spireClass, roles, provisioners, example]
nested:
  serviceAccountAnnotations: [node, operator, backup, auditor]
  podLabels: [node, operator, backup, auditor, witness, keysync, provisioner]
  podAnnotations: [node, operator, backup, auditor, witness, keysync, provisioner, agent]
  extraEnv: [node, operator, backup, auditor, witness, keysync, provisioner, agent]
  storage: [size, keySize, class]
  backup: [to, every, keep, separate]
  resources: [requests, limits, claims]
  serviceResources: [requests, limits, claims]
  metrics: [port, serviceMonitor, prometheusRule, labels]
{{- end }}

{{- define "hexrd.unknownValues" -}}
{{- $known := include "hexrd.knownValues" . | fromYaml }}
{{- $unknown := list }}
{{- range $key, $value := .Values }}
  {{- if hasKey $known.nested $key }}
    {{- range $inner, $_ := $value | default dict }}
      {{- if not (has $inner (get $known.nested $key)) }}{{ $unknown = append $unknown (print $key "." $inner | quote) }}{{ end }}
    {{- end }}
  {{- else if not (has $key $known.whole) }}
    {{- $unknown = append $unknown (quote $key) }}
  {{- end }}
{{- end }}
{{- join ", " $unknown }}
{{- end }}
