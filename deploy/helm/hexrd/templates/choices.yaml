{{- /* Requires the values that have no safe default. */ -}}
{{- $namespace := .Release.Namespace }}
{{- $name := .Release.Name }}

{{- /* An upgrade may leave a value empty, if the release's objects show that this changes nothing. */ -}}
{{- $required := dict "unseal" true "backup.to" true "archive" true }}
{{- if .Release.IsUpgrade }}
{{- $nodes := lookup "apps/v1" "StatefulSet" $namespace $name | dig "spec" dict | toJson }}
{{- $operator := lookup "apps/v1" "Deployment" $namespace (print $name "-operator") }}
{{- $backups := lookup "apps/v1" "Deployment" $namespace (print $name "-backup") | default $operator | dig "spec" dict }}
{{- $namesNone := and (ne $nodes "{}") (not (contains "HEXRD_UNSEAL" $nodes)) }}
{{- $usesKeyFile := or $namesNone (contains (include "hexrd.keyFile" . | quote) $nodes) }}
{{- $usesVolume := contains (print $name "-backups" | quote) (toJson $backups) }}
{{- $archiver := lookup "apps/v1" "Deployment" $namespace (print $name "-auditor") }}
{{- $required = dict "unseal" (not $usesKeyFile) "backup.to" (not $usesVolume) "archive" (not (empty $archiver)) }}
{{- end }}

{{- if include "hexrd.unsealIsInEnv" . }}
{{- if .Values.unseal }}
{{- fail "unseal: extraEnv.node sets HEXRD_UNSEAL too, so remove one of them" }}
{{- end }}
{{- $_ := set $required "unseal" false }}
{{- end }}

{{- range $key, $place := dict "backup.to" .Values.backup.to "archive" .Values.archive }}
{{- if regexMatch "^file:/+tmp/*$" (toString $place) }}
{{- fail (printf "%s: the pod has another volume at /tmp, so choose another directory" $key) }}
{{- end }}
{{- end }}

{{- $place := "^(none$|(s3|gs|azblob)://.|file:/.)" }}
{{- $missing := list }}
{{- $formerDefaults := list }}
{{- range list
  (dict "key" "unseal" "value" .Values.unseal "form" ":" "former" (include "hexrd.keyFile" .)
    "choices" "awskms:ARN, gcpkms:NAME or azurekeyvault:URL; or file:/etc/hexrd/wrapper.key, which does not protect stolen volumes")
  (dict "key" "backup.to" "value" .Values.backup.to "form" $place "former" "file:/backups/"
    "choices" "a bucket, such as s3://BUCKET/FOLDER/; or file:/backups/ for a volume that is deleted with the namespace; or none")
  (dict "key" "archive" "value" .Values.archive "form" $place "former" "none"
    "choices" "a bucket, such as s3://BUCKET/FOLDER/; or file:/archive/ for such a volume; or none, which lets the audit log fill the nodes' volumes")
}}
{{- if empty .value | ternary (get $required .key) (not (regexMatch .form (toString .value))) }}
{{- $missing = append $missing (printf "  %-11s%s" .key .choices) }}
{{- $formerDefaults = append $formerDefaults (print .key "=" .former) }}
{{- end }}
{{- end }}

{{- if $missing }}
{{- $advice := print "For a trial, or to keep the defaults of a release from 0.10.0 or earlier, add --set " (join "," $formerDefaults) }}
{{- if .Release.IsUpgrade }}
{{- $advice = "Set them with --set. To keep values that you gave this release earlier, add --reuse-values" }}
{{- end }}
{{- fail (printf "set these values, which have no safe default:\n%s\n%s" (join "\n" $missing) $advice) }}
{{- end }}
