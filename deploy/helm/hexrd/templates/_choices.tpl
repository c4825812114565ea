{{- /* The values unseal, backup.to and archive have no safe default, so choices.yaml requires them. They can be empty only in
       a release that was installed with 0.10.0 or earlier, where they keep the meaning that they had then. */ -}}

{{- define "hexrd.keyFile" -}}
file:/etc/hexrd/wrapper.key
{{- end }}

{{- define "hexrd.unseal" -}}
{{ .Values.unseal | default (include "hexrd.keyFile" .) }}
{{- end }}

{{- /* Not empty if extraEnv sets the nodes' unsealers, as it can from a Secret. */ -}}
{{- define "hexrd.unsealIsInEnv" -}}
{{ range dig "node" list (.Values.extraEnv | default dict) }}{{ if eq .name "HEXRD_UNSEAL" }}true{{ end }}{{ end }}
{{- end }}

{{- /* Where backups go. Empty if there are none. */ -}}
{{- define "hexrd.backupTo" -}}
{{ if ne (toString .Values.backup.to) "none" }}{{ .Values.backup.to | default "file:/backups/" }}{{ end }}
{{- end }}

{{- /* Where the audit log is archived. Empty if it is not. */ -}}
{{- define "hexrd.archiveTo" -}}
{{ if ne (toString .Values.archive) "none" }}{{ .Values.archive | default "" }}{{ end }}
{{- end }}

{{- /* The directory of a place that is a volume. Empty for any other place. */ -}}
{{- define "hexrd.mountPath" -}}
{{ if hasPrefix "file:" . }}{{ trimPrefix "file:" . }}{{ end }}
{{- end }}
