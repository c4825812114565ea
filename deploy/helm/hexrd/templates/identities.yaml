{{- /* Who is who. Nodes and operators are pods of this namespace: whoever may create pods here may be one. Agents are
       pods of any namespace with a label that says so. Their namespace is their tenant. */ -}}

{{- if include "hexrd.spire" . }}
{{ include "hexrd.identity" (list . "node") }}
  spiffeIDTemplate: {{ `"spiffe://{{ .TrustDomain }}/hexr/node/{{ .PodMeta.Name }}"` }}
  dnsNameTemplates: # for callers over HTTP, which check the name
  - {{ .Release.Name }}.{{ .Release.Namespace }}.svc
  - {{ `"{{ .PodMeta.Name }}` }}.{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc"
  - {{ `"{{ .PodMeta.Name }}` }}.{{ .Release.Namespace }}.svc"
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{ .Release.Namespace }}}}
  podSelector:
    matchLabels:
      {{- include "hexrd.labels" . | nindent 6 }}
      app.kubernetes.io/component: node
---
{{ include "hexrd.identity" (list . "operator") }}
  spiffeIDTemplate: {{ `"spiffe://{{ .TrustDomain }}/hexr/operator/{{ .PodSpec.ServiceAccountName }}"` }}
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{ .Release.Namespace }}}}
  podSelector:
    matchLabels:
      {{- include "hexrd.labels" . | nindent 6 }}
      app.kubernetes.io/component: operator
---
# A pod with the label `hexrd: agent` is the agent NAMESPACE/SERVICE-ACCOUNT.
{{ include "hexrd.identity" (list . "agent") }}
  spiffeIDTemplate: {{ `"spiffe://{{ .TrustDomain }}/agent/{{ .PodMeta.Namespace }}/{{ .PodSpec.ServiceAccountName }}/main"` }}
  podSelector: {matchLabels: {hexrd: agent}}
---
# With `hexrd: brokered-agent` its container `broker` alone has that identity, and a broker's: the agent's own has none.
{{ include "hexrd.identity" (list . "brokered-agent") }}
  spiffeIDTemplate: {{ `"spiffe://{{ .TrustDomain }}/agent/{{ .PodMeta.Namespace }}/{{ .PodSpec.ServiceAccountName }}/main"` }}
  workloadSelectorTemplates: ["k8s:container-name:broker"]
  podSelector: {matchLabels: {hexrd: brokered-agent}}
---
{{ include "hexrd.identity" (list . "broker") }}
  spiffeIDTemplate: {{ `"spiffe://{{ .TrustDomain }}/hexr/broker/{{ .PodMeta.Namespace }}/{{ .PodSpec.ServiceAccountName }}"` }}
  workloadSelectorTemplates: ["k8s:container-name:broker"]
  podSelector: {matchLabels: {hexrd: brokered-agent}}
{{- end }}
