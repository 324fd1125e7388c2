{{- if .Values.admissionPolicy -}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ include "ringd.globalName" . }}
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: {{ quote .Release.Namespace }}}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [statefulsets, statefulsets/scale]
        resourceNames: [{{ include "ringd.name" . | quote }}]
  validations:
    # A Scale to 0 has no field replicas.
    - expression: "!has(object.spec) || !has(object.spec.replicas) || !(object.spec.replicas in [1, 2])"
      message: three members hold each key, so ringd needs 3 pods or more; 0 stops the cluster
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ include "ringd.globalName" . }}
spec:
  policyName: {{ include "ringd.globalName" . }}
  validationActions: [Deny]
{{- end }}
