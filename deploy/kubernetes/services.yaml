# Clients dial this service. It leads to members that are ready.
apiVersion: v1
kind: Service
metadata:
  name: ringd
spec:
  selector: {app.kubernetes.io/name: ringd}
  ports:
    - {name: grpc, port: 7600, targetPort: grpc}
---
# Members find each other through this name. They get ready only after they have met.
apiVersion: v1
kind: Service
metadata:
  name: ringd-members
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: ringd}
  ports:
    - {name: grpc, port: 7600, targetPort: grpc}
    - {name: https, port: 7602, targetPort: https}
