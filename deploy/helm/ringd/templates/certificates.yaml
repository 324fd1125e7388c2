{{- if .Values.tls.certManager }}
{{- $name := include "ringd.name" . -}}
# cert-manager makes a CA for this cluster, and one certificate that all members share. It renews the
# files in place, and members use the new ones without a restart.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-self-signed
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-ca
spec:
  isCA: true
  commonName: ringd CA
  secretName: {{ $name }}-ca
  duration: 87600h # ten years
  # With the same key, members that have the renewed CA and those that don't still trust each other.
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}
  # Your company's issuer may stand here, but not in the certificate of the members.
  {{- with .Values.tls.issuerRef }}
  issuerRef: {{ toJson . }}
  {{- else }}
  issuerRef: {kind: Issuer, name: {{ $name }}-self-signed}
  {{- end }}
---
# Whoever may use this issuer can become a member, or any user.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-ca
spec:
  ca: {secretName: {{ $name }}-ca}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-members
spec:
  commonName: ringd members
  secretName: {{ $name }}-members
  duration: 2160h # 90 days
  # The names of the members, which are those of the pods.
  uris: ["ringd://member/{{ $name }}-*"]
  # The names that clients dial. Some include the namespace.
  {{- $names := list }}
  {{- $addresses := list }}
  {{- range include "ringd.hosts" . | fromJsonArray }}
    {{- if regexMatch "^[0-9.]+$|:" . }}
      {{- $addresses = append $addresses . }}
    {{- else }}
      {{- $names = append $names . }}
    {{- end }}
  {{- end }}
  dnsNames: {{ append $names "localhost" | toJson }}
  {{- with $addresses }}
  ipAddresses: {{ toJson . }}
  {{- end }}
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef: {kind: Issuer, name: {{ $name }}-ca}
{{- end }}
