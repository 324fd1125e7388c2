# Clients dial this service. It leads to members that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ringd.name" . | quote }}
  {{- with .Values.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{ include "ringd.selector" . }}
  ports:
    - {name: grpc, port: 7600, targetPort: grpc}
    - {name: https, port: 7602, targetPort: https}
    - {name: redis, port: 6379, targetPort: redis}
---
# Members find each other through this name. They get ready only after they have met.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ringd.name" . }}-members
  labels: {app.kubernetes.io/name: {{ include "ringd.name" . | quote }}, app.kubernetes.io/component: members}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "ringd.selector" . }}
  ports:
    - {name: grpc, port: 7600, targetPort: grpc}
    - {name: https, port: 7602, targetPort: https}
