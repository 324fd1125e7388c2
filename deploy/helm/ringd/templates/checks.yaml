{{- /* This file renders nothing. It refuses values that contradict each other, or that would harm the running cluster. */}}
{{- $name := include "ringd.name" . }}
{{- $tls := .Values.tls }}
{{- $backup := .Values.backup }}
{{- $keptKey := include "ringd.keptBackupKey" . }}

{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,50}[a-z0-9])?$" $name) }}
  {{- fail (printf "%s can't name a service: give the release or fullnameOverride a name that begins with a letter, and has at most 52 letters, digits and hyphens" $name) }}
{{- end }}
{{- if and (hasKey .Values "enabled") (not .Values.enabled) }}
  {{- fail (printf "enabled=false needs \"condition: %s.enabled\" among the dependencies of the parent chart" .Chart.Name) }}
{{- end }}
{{- if and .Values.admin.password .Values.admin.secret }}
  {{- fail "set only one of admin.password and admin.secret" }}
{{- end }}
{{- if has (include "ringd.replicas" .) (list "1" "2") }}
  {{- fail "replicas: three members hold each key, so ringd needs 3 pods or more; 0 stops the cluster" }}
{{- end }}
{{- if and $tls.certManager $tls.secret }}
  {{- fail "set only one of tls.certManager and tls.secret" }}
{{- end }}
{{- if and $tls.issuerRef (not $tls.certManager) }}
  {{- fail "tls.issuerRef needs tls.certManager" }}
{{- end }}
{{- if and .Values.admin.password (lt (len (trim .Values.admin.password)) 8) }}
  {{- fail "admin.password needs 8 or more characters" }}
{{- end }}
{{- if and .Values.prometheus.rules (not .Values.prometheus.serviceMonitor) }}
  {{- fail "prometheus.rules needs prometheus.serviceMonitor" }}
{{- end }}

{{- if include "ringd.backupTo" . }}
  {{- if and $backup.secret (or $backup.key $backup.credentials) }}
    {{- fail "backup.secret stands in place of backup.key and backup.credentials: set either" }}
  {{- else if not (or $backup.secret $backup.key $keptKey) }}
    {{- fail "backup.to needs a key: add --set-file backup.key=FILE. To restore, give the file that has made the backups. For the first backups, make one with \"ringctl backup init\"" }}
  {{- else if and $backup.key (not (contains "AGE-SECRET-KEY-" $backup.key)) }}
    {{- fail "backup.key is the text of the key file: give it with --set-file" }}
  {{- else if and $backup.credentials (not (contains "aws_access_key_id" $backup.credentials)) }}
    {{- fail "backup.credentials is the text of a file like ~/.aws/credentials, with aws_access_key_id in lower case: give it with --set-file" }}
  {{- else if hasPrefix "/" $backup.to }}
    {{- $_ := required "backup.to is a directory, which needs backup.claim" $backup.claim }}
  {{- else if not (or $backup.secret $backup.credentials $backup.metadataCredentials .Values.extraEnv) }}
    {{- fail "backup.to needs credentials: add --set-file backup.credentials=FILE, or set backup.metadataCredentials" }}
  {{- end }}
{{- else if and (not $backup.to) (or $backup.secret $backup.key $backup.credentials $backup.claim) }}
  {{- fail "backup.to is missing" }}
{{- end }}

{{- /* A rotation first adds a key, and later drops the old one, so each of its files has a key of the one before. */}}
{{- if and $backup.key $keptKey }}
  {{- $sharesKey := false }}
  {{- range regexFindAll "AGE-SECRET-KEY-[^[:space:]]+" $keptKey -1 }}
    {{- $sharesKey = or $sharesKey (contains . $backup.key) }}
  {{- end }}
  {{- if not $sharesKey }}
    {{- fail (printf "backup.key would replace the key in the secret %s-backup, which earlier backups may need: leave backup.key out to use that key, or save a copy of it and delete the secret" $name) }}
  {{- end }}
{{- end }}

{{- /* A pod whose volume is tied to a shared node could not start again. */}}
{{- if not .Values.shareNodes }}
  {{- $podOn := dict }}
  {{- range (lookup "v1" "Pod" .Release.Namespace "").items }}
    {{- $node := dig "spec" "nodeName" "" . }}
    {{- if and $node (eq (dig "metadata" "labels" "app.kubernetes.io/name" "" .) $name) }}
      {{- if hasKey $podOn $node }}
        {{- fail (printf "the pods %s and %s share the node %s, whose loss could lose data: move one of them to another node, or set shareNodes=true" (get $podOn $node) .metadata.name $node) }}
      {{- end }}
      {{- $_ := set $podOn $node .metadata.name }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* "helm upgrade --set" forgets all earlier values. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $args := (first .spec.template.spec.containers).args }}
  {{- $ca := lookup "v1" "Secret" $.Release.Namespace (print $name "-ca") }}
  {{- if and (not $backup.to) (contains "--backup-to=" (join " " $args)) }}
    {{- fail "this would end the backups: add --reset-then-reuse-values to keep the earlier values, or set backup.to=none" }}
  {{- end }}
  {{- if not (or $ca $tls.secret) }}
    {{- fail (printf "there is no secret %s-ca, and the running members would not trust a new CA: name their secret in tls.secret" $name) }}
  {{- end }}
  {{- if and $tls.certManager $ca.immutable }}
    {{- fail "tls.certManager: cert-manager can't take over the CA that the chart has made" }}
  {{- end }}
  {{- if and (not (has "--kubernetes" $args)) (lt (int .status.readyReplicas) (int .spec.replicas)) }}
    {{- fail "the present pods don't wait for each other when they stop: try again when all of them are ready" }}
  {{- end }}
{{- else }}
  {{- /* The release of a parent chart may gain a second cluster. */}}
  {{- if and .Release.IsUpgrade .Chart.IsRoot }}
    {{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
      {{- if eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" .) $.Release.Name }}
        {{- fail (printf "this would replace the cluster by an empty one with the name %s: set fullnameOverride=%s" $name .metadata.name) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}

{{- if and (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name)) (not .Values.admin.password) (not .Values.admin.secret) }}
  {{- if not (lookup "v1" "Secret" .Release.Namespace (print $name "-admin")) }}
    {{- fail (printf "the volumes of a cluster are here, but its secret %s-admin is not: give its password as admin.password or admin.secret" $name) }}
  {{- end }}
{{- end }}
