# docs/kubernetes.md is the manual of this chart.

# The name of the objects, called NAME below. It can't be changed later. The default is the name of the release,
# with "-ringd" after it if it contains the name of a parent chart.
fullnameOverride: ""

# For "condition: ringd.enabled" in a parent chart.
enabled: true

# The name under which you pushed the image. Give each build a tag of its own.
image: localhost/ringd
imagePullPolicy: IfNotPresent
imagePullSecrets: [] # names of secrets

# The number of pods: 3 or more, or 0. Without it, the chart keeps the present number, so that "kubectl scale" lasts.
replicas: null

# A member gets the requested memory as --memory, but at most half of a limit. It needs 512Mi.
# Without a CPU limit, it uses up to twice the requested cores, and at least two.
resources:
  requests: {cpu: 500m, memory: 1Gi}

# Each pod's volume. Kubernetes refuses to change these later.
storage:
  size: 10Gi
  class: "" # the default class

# Lets several pods run on one node, as in a practice cluster. The loss of that node can then lose data.
# Without it, each pod needs a node of its own.
shareNodes: false

# Spreads the pods over the nodes' topology.kubernetes.io/zone, and each key over the zones.
# The pods get the right to read nodes, which takes a ClusterRole.
zones: false

# Refuses 1 or 2 pods, also from "kubectl scale". Switch it off if you may not create a ValidatingAdmissionPolicy.
admissionPolicy: true

# By default, the chart makes a CA in the secret NAME-ca, unless that exists. Each pod issues its certificate when it starts.
tls:
  # Leaves the CA and the certificate to cert-manager.
  certManager: false
  # With certManager: the issuer that signs the cluster's CA, such as {kind: ClusterIssuer, name: company}.
  issuerRef: {}
  # Your own secret with ca.crt, tls.crt and tls.key. The certificate names ringd://member/NAME-*, NAME and localhost.
  secret: ""
  # Further DNS names and IP addresses that clients dial.
  hosts: []

clusterDomain: cluster.local

# The password of the user admin is in the secret NAME-admin. The chart makes one up, unless that secret exists.
admin:
  # Sets the secret. A cluster takes the password from there only when it is new.
  password: ""
  # In place of NAME-admin: your own secret with the entry password.
  secret: ""

backup:
  # s3://BUCKET/PREFIX, or /backups with a claim. "none" ends the backups of a cluster that has them.
  to: ""
  # The text of the key file, and of a credentials file in AWS's format. Give them with --set-file.
  # The key stays in the secret NAME-backup, also after "helm uninstall", so you need to give it only once.
  key: ""
  credentials: ""
  # In place of these two: your own secret with the entries key and credentials. Only key is read if
  # extraEnv has AWS_ACCESS_KEY_ID, or with metadataCredentials.
  secret: ""
  # In place of credentials: takes the AWS role of the pod (IRSA, EKS Pod Identity) or of its node.
  metadataCredentials: false
  # A ReadWriteMany claim that the pods mount at /backups.
  claim: ""

# These need the Prometheus Operator.
prometheus:
  # Scrapes as the user prometheus, whose password the chart makes up in the secret NAME-prometheus, unless that exists.
  serviceMonitor: false
  # In place of NAME-prometheus: your own secret with the entries username, which is prometheus, and password.
  secret: ""
  rules: false
  # The labels by which your Prometheus selects both.
  labels: {}

# The service that clients dial.
service:
  type: ClusterIP
  annotations: {}

# Fields of the pods' securityContext. "" leaves one out. OpenShift assigns ids itself, so set all three to "" there.
podSecurityContext:
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532

# How long a stopping pod may wait for its turn, or hand over its data, before Kubernetes kills it.
terminationGracePeriodSeconds: 86400

extraArgs: [] # further flags of ringd, such as --log-level=debug
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
podAnnotations: {}
podLabels: {}
serviceAccountAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
