{{- $name := include "ringd.name" . }}
{{- $job := include "ringd.globalName" . }}
{{- if .Values.prometheus.serviceMonitor -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ quote $name }}
  labels: {{ toJson .Values.prometheus.labels }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: {{ quote $name }}, app.kubernetes.io/component: members}
  endpoints:
    - port: https
      scheme: https
      interval: 15s
      tlsConfig:
        serverName: {{ quote $name }}
        ca:
          {{- with .Values.tls.secret }}
          secret: {name: {{ quote . }}, key: ca.crt}
          {{- else }}
          secret: {name: {{ $name }}-ca, key: tls.crt}
          {{- end }}
      basicAuth:
        username: {name: {{ include "ringd.prometheusSecret" . | quote }}, key: username}
        password: {name: {{ include "ringd.prometheusSecret" . | quote }}, key: password}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ $job }}}
        # A pod keeps its name when it gets another address.
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
{{- if .Values.prometheus.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ quote $name }}
  labels: {{ toJson .Values.prometheus.labels }}
spec:
  {{- .Files.Get "alerts.yml" | replace "job=~\"ringd.*\"" (printf "job=%q" $job) | fromYaml | toYaml | nindent 2 }}
{{- end }}
