# "make manifests" renders this file. docs/kubernetes.md says how to use it.
---
# Source: deploy/helm/ringd/templates/access.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "ringd"
---
# Source: deploy/helm/ringd/templates/access.yaml
# A member reads its StatefulSet to tell a restart from a removal.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "ringd"
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: ["ringd"], verbs: [get]}
  # A namespace that is being deleted loses its pods before its StatefulSet.
  - {apiGroups: [""], resources: [namespaces], resourceNames: ["ringd"], verbs: [get]}
---
# Source: deploy/helm/ringd/templates/access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "ringd"
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: "ringd"}
subjects:
  - {kind: ServiceAccount, name: "ringd"}
