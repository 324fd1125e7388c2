# "make manifests" renders this file. docs/kubernetes.md says how to use it.
---
# Source: deploy/helm/ringd/templates/services.yaml
# Clients dial this service. It leads to members that are ready.
apiVersion: v1
kind: Service
metadata:
  name: "ringd"
spec:
  type: ClusterIP
  selector: {app.kubernetes.io/name: "ringd"}
  ports:
    - {name: grpc, port: 7600, targetPort: grpc}
    - {name: https, port: 7602, targetPort: https}
    - {name: redis, port: 6379, targetPort: redis}
---
# Source: deploy/helm/ringd/templates/services.yaml
# Members find each other through this name. They get ready only after they have met.
apiVersion: v1
kind: Service
metadata:
  name: ringd-members
  labels: {app.kubernetes.io/name: "ringd", app.kubernetes.io/component: members}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: "ringd"}
  ports:
    - {name: grpc, port: 7600, targetPort: grpc}
    - {name: https, port: 7602, targetPort: https}
