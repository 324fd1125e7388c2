# "make manifests" renders this file. docs/kubernetes.md says how to use it.
---
# Source: deploy/helm/ringd/templates/policy.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: ringd.ringd.ringd
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: "ringd"}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [statefulsets, statefulsets/scale]
        resourceNames: ["ringd"]
  validations:
    # A Scale to 0 has no field replicas.
    - expression: "!has(object.spec) || !has(object.spec.replicas) || !(object.spec.replicas in [1, 2])"
      message: three members hold each key, so ringd needs 3 pods or more; 0 stops the cluster
---
# Source: deploy/helm/ringd/templates/policy.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: ringd.ringd.ringd
spec:
  policyName: ringd.ringd.ringd
  validationActions: [Deny]
