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

{{- if .Values.backup.key }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-backup
data:
  key: {{ b64enc .Values.backup.key }}
  {{- with .Values.backup.credentials }}
  credentials: {{ b64enc . }}
  {{- end }}
{{- end }}
