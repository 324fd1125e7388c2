# All pods share one node, which may have two cores. So the scheduler does not get to see what a pod requests,
# and the tests can leave the chart's values as they are.
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicy
metadata:
  name: no-requests
spec:
  reinvocationPolicy: Never
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}
  matchConditions:
    - name: has-requests
      expression: has(object.spec.containers[0].resources.requests)
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: |
          [JSONPatch{op: "remove", path: "/spec/containers/0/resources/requests"}] +
          (has(object.spec.initContainers) ? [JSONPatch{op: "remove", path: "/spec/initContainers/0/resources/requests"}] : [])
---
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: no-requests
spec:
  policyName: no-requests
