# "make manifests" renders this file. docs/kubernetes.md says how to use it.
---
# Source: deploy/helm/ringd/templates/statefulset.yaml
# With three replicas, every key keeps a majority of its owners while one member is away.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "ringd"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: "ringd"}
---
# Source: deploy/helm/ringd/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "ringd"
spec:
  replicas: 3
  serviceName: ringd-members
  # No member is ready alone, neither in a new cluster nor after a restart of all pods.
  podManagementPolicy: Parallel
  # Kubernetes may stop a pod while another is down. The member then serves on until it is its turn.
  updateStrategy: {type: RollingUpdate}
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: "ringd"}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: ringd
      annotations:
        kubectl.kubernetes.io/default-container: ringd
    spec:
      serviceAccountName: "ringd"
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 86400 # to wait for the turn, or to hand over the data
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      affinity: {"podAntiAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":[{"labelSelector":{"matchLabels":{"app.kubernetes.io/name":"ringd"}},"topologyKey":"kubernetes.io/hostname"}]}}
      # A strict rule for zones could keep a restarted pod away from the only zone that has its volume.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {app.kubernetes.io/name: "ringd"}
      containers:
        - name: ringd
          image: "localhost/ringd"
          imagePullPolicy: IfNotPresent
          args:
            - --kubernetes
            - --data-dir=/data/ringd
            - --listen=0.0.0.0:7600
            - --redis=0.0.0.0:6379
            - --join=ringd-members:7600
            - --bootstrap-expect=3 # stays 3 when the cluster grows
            - --memory=1024MiB
            - --tls-dir=/tls
            - --admin-password-file=/admin/password
          env:
            - {name: GOMAXPROCS, value: "2"} # raise it with the CPU request
            # For "kubectl exec ringd-0 -- ringctl status".
            - {name: RINGCTL_ADDR, value: "localhost:7600"}
            - {name: RINGCTL_TLS_CA, value: /tls/ca.crt}
            - {name: RINGCTL_USER, value: admin}
            - {name: RINGCTL_PASSWORD_FILE, value: /admin/password}
          ports:
            - {name: grpc, containerPort: 7600}
            - {name: gossip-tcp, containerPort: 7601}
            - {name: gossip-udp, containerPort: 7601, protocol: UDP}
            - {name: https, containerPort: 7602}
            - {name: redis, containerPort: 6379}
          startupProbe:
            httpGet: {scheme: HTTPS, port: https, path: /healthz}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 120
            terminationGracePeriodSeconds: 20
          livenessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /healthz}
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 20
          # A stopping member serves on for five seconds after it has become unready. The probe has to notice within that time.
          readinessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /readyz}
            periodSeconds: 1
            failureThreshold: 2
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 500m
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: tls, mountPath: /tls, readOnly: true}
            - {name: admin, mountPath: /admin, readOnly: true}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: tls
          secret: {secretName: "ringd-members", defaultMode: 0440}
        - name: admin
          secret: {secretName: "ringd-admin", defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
