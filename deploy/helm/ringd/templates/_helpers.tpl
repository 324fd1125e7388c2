{{/* ringd.selector selects the pods of this release. It has one label, because a StatefulSet's selector can never change. */}}
{{- define "ringd.selector" -}}
{app.kubernetes.io/name: {{ .Release.Name }}}
{{- end }}

{{/* ringd.globalName is the name of objects outside the namespace. Neither part can contain a dot, so it is unique. */}}
{{- define "ringd.globalName" -}}
ringd.{{ .Release.Namespace }}.{{ .Release.Name }}
{{- end }}

{{/* ringd.hosts is a JSON list of the names that clients dial. */}}
{{- define "ringd.hosts" }}
{{- $local := print .Release.Name "." .Release.Namespace }}
{{- concat (list .Release.Name $local (print $local ".svc") (print $local ".svc." .Values.clusterDomain)) .Values.tls.hosts | toJson }}
{{- end }}

{{/* ringd.certificateSecret names the secret with the members' certificate. It is empty if each pod issues its own. */}}
{{- define "ringd.certificateSecret" }}
{{- if .Values.tls.certManager }}{{ .Release.Name }}-members{{ else }}{{ .Values.tls.secret }}{{ end }}
{{- end }}

{{/* ringd.backupTo is the place of the backups, or empty. */}}
{{- define "ringd.backupTo" }}
{{- if ne .Values.backup.to "none" }}{{ .Values.backup.to }}{{ end }}
{{- end }}

{{/*
ringd.replicas is the number of pods. After an uninstall, each volume that is left gets its pod again, because
any of them may hold a member's data.
*/}}
{{- define "ringd.replicas" }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- if not (kindIs "invalid" .Values.replicas) }}
  {{- int .Values.replicas }}
{{- else if $live }}
  {{- $live.spec.replicas }}
{{- else }}
  {{- $pods := 3 }}
  {{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
    {{- if regexMatch (printf "^data-%s-[0-9]+$" $.Release.Name) .metadata.name }}
      {{- $pods = splitList "-" .metadata.name | last | atoi | add1 | max $pods }}
    {{- end }}
  {{- end }}
  {{- $pods }}
{{- end }}
{{- end }}

{{/* ringd.mebibytes converts an amount of memory, such as 1.5Gi. */}}
{{- define "ringd.mebibytes" }}
{{- $unit := regexFind "[MG]i?" . }}
{{- divf (mulf (trimSuffix $unit .) (get (dict "M" 1e6 "G" 1e9 "Mi" 1048576 "Gi" 1073741824) $unit)) 1048576 | int }}
{{- end }}

{{/* ringd.memory is --memory, in MiB. A limit also has to hold the cache of the store's files, and ringctl. */}}
{{- define "ringd.memory" }}
{{- $memory := dig "requests" "memory" "" .Values.resources | required "resources.requests.memory is missing" | include "ringd.mebibytes" }}
{{- with dig "limits" "memory" "" .Values.resources }}
  {{- $memory = div (include "ringd.mebibytes" .) 2 | min $memory }}
{{- end }}
{{- if lt (int $memory) 512 }}
  {{- fail "resources: a member needs a request of 512Mi of memory or more, and a limit, if any, of 1Gi or more" }}
{{- end }}
{{- $memory }}
{{- end }}

{{/*
ringd.keptSecret renders a secret that is made once, and outlives the release as the volumes do. Its argument has
the release, the secret's name, the data for a new secret, and optionally the data that the user has given.
A secret that somebody else has made is left alone.
*/}}
{{- define "ringd.keptSecret" }}
{{- $live := lookup "v1" "Secret" .release.Namespace .name }}
{{- if or .given (not $live) (eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $live) .release.Name) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ .name }}
  annotations: {helm.sh/resource-policy: keep}
{{- if .immutable }}
immutable: true
{{- end }}
data: {{ coalesce .given $live.data .new | toJson }}
{{- end }}
{{- end }}

{{- define "ringd.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}
