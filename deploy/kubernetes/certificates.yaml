# "make manifests" renders this file. docs/kubernetes.md says how to use it.
---
# Source: deploy/helm/ringd/templates/certificates.yaml
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: ringd-ca
spec:
  isCA: true
  commonName: ringd CA
  secretName: ringd-ca
  duration: 87600h # ten years
  # With the same key, members that have the renewed CA and those that don't still trust each other.
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}
  # Your company's issuer may stand here, but not in the certificate of the members.
  issuerRef: {kind: Issuer, name: ringd-self-signed}
---
# Source: deploy/helm/ringd/templates/certificates.yaml
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: ringd-members
spec:
  commonName: ringd members
  secretName: ringd-members
  duration: 2160h # 90 days
  # The names of the members, which are those of the pods.
  uris: ["ringd://member/ringd-*"]
  # The names that clients dial. Some include the namespace.
  dnsNames: ["ringd","ringd.ringd","ringd.ringd.svc","ringd.ringd.svc.cluster.local","localhost"]
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef: {kind: Issuer, name: ringd-ca}
---
# Source: deploy/helm/ringd/templates/certificates.yaml
# cert-manager makes a CA for this cluster, and one certificate that all members share. It renews the
# files in place, and members use the new ones without a restart.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: ringd-self-signed
spec:
  selfSigned: {}
---
# Source: deploy/helm/ringd/templates/certificates.yaml
# Whoever may use this issuer can become a member, or any user.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: ringd-ca
spec:
  ca: {secretName: ringd-ca}
