{{- $name := include "ringd.name" . }}

{{- $admin := dict "release" .Release "name" (print $name "-admin") "new" (dict "password" (randAlphaNum 24 | b64enc)) }}
{{- with .Values.admin.password }}
  {{- $_ := set $admin "given" (dict "password" (b64enc .)) }}
{{- end }}
{{- if not .Values.admin.secret }}
  {{- include "ringd.keptSecret" $admin }}
{{- end }}

{{- /* The CA is immutable, so that a tool that renders without "lookup" can't replace it under running members. */}}
{{- if not (include "ringd.certificateSecret" .) }}
  {{- $ca := genCAWithKey (printf "ringd CA %s" (randAlphaNum 8)) 3650 (genPrivateKey "ecdsa") }}
  {{- $data := dict "tls.crt" (b64enc $ca.Cert) "tls.key" (b64enc $ca.Key) }}
  {{- include "ringd.keptSecret" (dict "release" .Release "name" (print $name "-ca") "new" $data "immutable" true) }}
{{- end }}

{{- if and .Values.prometheus.serviceMonitor (not .Values.prometheus.secret) }}
  {{- $data := dict "username" (b64enc "prometheus") "password" (randAlphaNum 24 | b64enc) }}
  {{- include "ringd.keptSecret" (dict "release" .Release "name" (print $name "-prometheus") "new" $data) }}
{{- end }}

{{- /* Nobody can read the backups without their key, so it stays even while the cluster makes none. */}}
{{- $key := .Values.backup.key | default (include "ringd.keptBackupKey" .) }}
{{- if $key }}
  {{- $backup := dict "release" .Release "name" (print $name "-backup") }}
  {{- if or .Values.backup.key (and (include "ringd.backupTo" .) (not .Values.backup.secret)) }}
    {{- $data := dict "key" (b64enc $key) }}
    {{- with .Values.backup.credentials }}
      {{- $_ := set $data "credentials" (b64enc .) }}
    {{- end }}
    {{- $_ := set $backup "given" $data }}
  {{- end }}
  {{- include "ringd.keptSecret" $backup }}
{{- end }}
