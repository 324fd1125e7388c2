# Lets the API server store objects of one of cert-manager's kinds. Nothing acts on them.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: ${PLURAL}.cert-manager.io
spec:
  group: cert-manager.io
  scope: Namespaced
  names:
    kind: ${KIND}
    plural: ${PLURAL}
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}
