{{/*
ringd.name names the objects, and so the pods and their volumes. It must never change for a cluster that exists.
It is the release's name, unless a parent chart takes that: by Helm's convention, one whose name the release's contains.
*/}}
{{- define "ringd.name" }}
{{- $top := splitList "/" .Template.BasePath | first }}
{{- $isTaken := and (ne $top .Chart.Name) (contains $top .Release.Name) }}
{{- $longer := printf "%s-%s" .Release.Name .Chart.Name }}
{{- if .Values.fullnameOverride }}
  {{- .Values.fullnameOverride }}
{{- else if not $isTaken }}
  {{- .Release.Name }}
{{- else if lookup "apps/v1" "StatefulSet" .Release.Namespace $longer }}
  {{- $longer }}
{{- else if include "ringd.existsUnderReleaseName" . }}
  {{- .Release.Name }}
{{- else if .Values.admin.password }}
  {{- /* Tools that render without "lookup" needed this value with earlier charts, so a cluster may exist unseen. */}}
  {{- fail (printf "set fullnameOverride: to %s if the StatefulSet of ringd has that name already, and otherwise to %s" .Release.Name $longer) }}
{{- else }}
  {{- $longer }}
{{- end }}
{{- end }}

{{/* ringd.existsUnderReleaseName is not empty if a cluster has the release's name, or has left its volumes under it. */}}
{{- define "ringd.existsUnderReleaseName" }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
  {{- if eq (first .spec.template.spec.containers).name "ringd" }}true{{ end }}
{{- else }}
  {{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" .Release.Name) }}
  {{- if and $claim (lookup "v1" "Secret" .Release.Namespace (print .Release.Name "-admin")) }}true{{ end }}
{{- end }}
{{- end }}

{{/* ringd.selector selects the pods of this release. It has one label, because a StatefulSet's selector can never change. */}}
{{- define "ringd.selector" -}}
{app.kubernetes.io/name: {{ include "ringd.name" . | quote }}}
{{- end }}

{{/* ringd.affinity is the pods' affinity in JSON: the user's, and the rule that gives each pod a node of its own. */}}
{{- define "ringd.affinity" }}
{{- $affinity := deepCopy (.Values.affinity | default dict) }}
{{- if not .Values.shareNodes }}
  {{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
  {{- $pods := dict "matchLabels" (include "ringd.selector" . | fromYaml) }}
  {{- $ownNode := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $pods }}
  {{- $apart := $affinity.podAntiAffinity | default dict }}
  {{- $_ := set $apart $required (append (get $apart $required | default list) $ownNode) }}
  {{- $_ := set $affinity "podAntiAffinity" $apart }}
{{- end }}
{{- toJson $affinity }}
{{- end }}

{{/* ringd.globalName is the name of objects outside the namespace. Neither part can contain a dot, so it is unique. */}}
{{- define "ringd.globalName" -}}
ringd.{{ .Release.Namespace }}.{{ include "ringd.name" . }}
{{- end }}

{{/* ringd.hosts is a JSON list of the names that clients dial. */}}
{{- define "ringd.hosts" }}
{{- $name := include "ringd.name" . }}
{{- $local := print $name "." .Release.Namespace }}
{{- concat (list $name $local (print $local ".svc") (print $local ".svc." .Values.clusterDomain)) .Values.tls.hosts | toJson }}
{{- end }}

{{/* ringd.certificateSecret names the secret with the members' certificate. It is empty if each pod issues its own. */}}
{{- define "ringd.certificateSecret" }}
{{- if .Values.tls.certManager }}{{ include "ringd.name" . }}-members{{ else }}{{ .Values.tls.secret }}{{ end }}
{{- end }}

{{/* ringd.adminSecret and ringd.prometheusSecret name the secrets with the passwords of these users. */}}
{{- define "ringd.adminSecret" }}
{{- .Values.admin.secret | default (print (include "ringd.name" .) "-admin") }}
{{- end }}

{{- define "ringd.prometheusSecret" }}
{{- .Values.prometheus.secret | default (print (include "ringd.name" .) "-prometheus") }}
{{- end }}

{{/* ringd.hasOtherLogin is not empty if the pods can log in to the store without a credentials file. */}}
{{- define "ringd.hasOtherLogin" }}
{{- if .Values.backup.metadataCredentials }}true{{ end }}
{{- range .Values.extraEnv }}
  {{- if eq .name "AWS_ACCESS_KEY_ID" }}true{{ end }}
{{- end }}
{{- end }}

{{/* ringd.backupTo is the place of the backups, or empty. */}}
{{- define "ringd.backupTo" }}
{{- if ne .Values.backup.to "none" }}{{ .Values.backup.to }}{{ end }}
{{- end }}

{{/* ringd.keptBackupKey is the text of the key file that an earlier install or upgrade has stored, or empty. */}}
{{- define "ringd.keptBackupKey" }}
{{- lookup "v1" "Secret" .Release.Namespace (print (include "ringd.name" .) "-backup") | dig "data" "key" "" | b64dec }}
{{- end }}

{{/*
ringd.replicas is the number of pods. After an uninstall, each volume that is left gets its pod again, because
any of them may hold a member's data.
*/}}
{{- define "ringd.replicas" }}
{{- $name := include "ringd.name" . }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if not (kindIs "invalid" .Values.replicas) }}
  {{- int .Values.replicas }}
{{- else if $live }}
  {{- $live.spec.replicas }}
{{- else }}
  {{- $pods := 3 }}
  {{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
    {{- if regexMatch (printf "^data-%s-[0-9]+$" $name) .metadata.name }}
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
ringd.cores is a member's GOMAXPROCS: twice its CPU request, to allow for bursts, and at least 2. Go would otherwise
count all cores of the node. It is empty if Go follows a CPU limit, if there is no request, or if extraEnv sets it.
*/}}
{{- define "ringd.cores" }}
{{- $request := dig "requests" "cpu" "" .Values.resources }}
{{- $isSet := dig "limits" "cpu" "" .Values.resources }}
{{- range .Values.extraEnv }}
  {{- $isSet = or $isSet (eq .name "GOMAXPROCS") }}
{{- end }}
{{- if and $request (not $isSet) }}
  {{- $text := toString $request }}
  {{- divf (trimSuffix "m" $text) (ternary 1000 1 (hasSuffix "m" $text)) | mulf 2 | ceil | max 2 }}
{{- end }}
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

{{/* ringd.podSecurity is the pods' securityContext. After "helm upgrade --reuse-values" from an earlier chart, its value is missing. */}}
{{- define "ringd.podSecurity" }}
{{- $context := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- $given := .Values.podSecurityContext }}
{{- if not (hasKey .Values "podSecurityContext") }}
  {{- $given = dict "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532 }}
{{- end }}
{{- range $field, $value := $given }}
  {{- if has $value (list nil "") }}
    {{- $_ := unset $context $field }}
  {{- else }}
    {{- $_ := set $context $field $value }}
  {{- end }}
{{- end }}
{{- toYaml $context }}
{{- end }}

{{- define "ringd.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}
