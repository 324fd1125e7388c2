{{- $name := include "ringd.name" . }}
{{- $certificate := include "ringd.certificateSecret" . }}
{{- $backup := .Values.backup }}
{{- $backupTo := include "ringd.backupTo" . }}
{{- $credentials := or $backup.credentials (and $backup.secret (hasPrefix "s3:" $backupTo) (not (include "ringd.hasOtherLogin" .))) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $name }}
spec:
  replicas: {{ include "ringd.replicas" . }}
  serviceName: {{ $name }}-members
  # No member is ready alone, neither in a new cluster nor after a restart of all pods.
  podManagementPolicy: Parallel
  # Kubernetes may stop a pod while another is down. The member then serves on until it is its turn.
  updateStrategy: {type: RollingUpdate}
  minReadySeconds: 10
  selector:
    matchLabels: {{ include "ringd.selector" . }}
  template:
    metadata:
      labels: {{- merge (include "ringd.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations: {{- merge (dict "kubectl.kubernetes.io/default-container" "ringd") .Values.podAnnotations | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ quote $name }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds | default 86400 | int }} # to wait for the turn, or to hand over the data
      securityContext: {{- include "ringd.podSecurity" . | nindent 8 }}
      {{- range $field, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" }}
      {{- if $value }}
      {{ $field }}: {{ toJson $value }}
      {{- end }}
      {{- end }}
      affinity: {{ include "ringd.affinity" . }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      # A strict rule for zones could keep a restarted pod away from the only zone that has its volume.
      topologySpreadConstraints:
        {{- range compact (list "kubernetes.io/hostname" (ternary "topology.kubernetes.io/zone" "" .Values.zones)) }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{ include "ringd.selector" $ }}
        {{- end }}
      {{- if not $certificate }}
      # Helm can't write a member's name into a certificate. Only this container sees the CA's key.
      initContainers:
        - name: certificate
          image: {{ quote .Values.image }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          command: [ringctl, cert, member, --dir=/ca, --out=/tls, --days=3650, $(POD_NAME)]
          args: {{ include "ringd.hosts" . }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- include "ringd.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - {name: ca, mountPath: /ca, readOnly: true}
            - {name: own-tls, mountPath: /tls}
      {{- end }}
      containers:
        - name: ringd
          image: {{ quote .Values.image }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          args:
            - --kubernetes
            - --data-dir=/data/ringd
            - --listen=0.0.0.0:7600
            - --redis=0.0.0.0:6379
            - --join={{ $name }}-members:7600
            - --bootstrap-expect=3 # stays 3 when the cluster grows
            - --memory={{ include "ringd.memory" . }}MiB
            - --tls-dir=/tls
            - --admin-password-file=/admin/password
            {{- if .Values.zones }}
            - --zone-of-node=$(NODE_NAME)
            {{- end }}
            {{- if $backupTo }}
            - {{ print "--backup-to=" $backupTo | quote }}
            - --backup-key-file=/backup/key
            {{- if $credentials }}
            - --backup-credentials-file=/backup/credentials
            {{- end }}
            {{- if $backup.metadataCredentials }}
            - --backup-metadata-credentials
            {{- end }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            {{- if .Values.zones }}
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            {{- end }}
            {{- with include "ringd.cores" . }}
            - {name: GOMAXPROCS, value: {{ quote . }}} # raise it with the CPU request
            {{- end }}
            # For "kubectl exec {{ $name }}-0 -- ringctl status".
            - {name: RINGCTL_ADDR, value: "localhost:7600"}
            - {name: RINGCTL_TLS_CA, value: /tls/ca.crt}
            - {name: RINGCTL_USER, value: admin}
            - {name: RINGCTL_PASSWORD_FILE, value: /admin/password}
            {{- if $backupTo }}
            - {name: RINGCTL_BACKUP_TO, value: {{ quote $backupTo }}}
            - {name: RINGCTL_BACKUP_KEY_FILE, value: /backup/key}
            {{- if $credentials }}
            - {name: RINGCTL_BACKUP_CREDENTIALS_FILE, value: /backup/credentials}
            {{- end }}
            {{- if $backup.metadataCredentials }}
            - {name: RINGCTL_BACKUP_METADATA_CREDENTIALS, value: "true"}
            {{- end }}
            {{- end }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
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
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- include "ringd.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: {{ if $certificate }}tls{{ else }}own-tls{{ end }}, mountPath: /tls, readOnly: true}
            - {name: admin, mountPath: /admin, readOnly: true}
            {{- if $backupTo }}
            - {name: backup, mountPath: /backup, readOnly: true}
            {{- end }}
            {{- if $backup.claim }}
            - {name: backups, mountPath: /backups}
            {{- end }}
            {{- if .Values.prometheus.serviceMonitor }}
            - {name: prometheus, mountPath: /prometheus, readOnly: true}
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        {{- if $certificate }}
        - name: tls
          secret: {secretName: {{ quote $certificate }}, defaultMode: 0440}
        {{- else }}
        - name: own-tls
          emptyDir: {medium: Memory}
        - name: ca
          secret:
            secretName: {{ $name }}-ca
            defaultMode: 0440
            items: [{key: tls.crt, path: ca.crt}, {key: tls.key, path: ca.key}]
        {{- end }}
        - name: admin
          secret: {secretName: {{ include "ringd.adminSecret" . | quote }}, defaultMode: 0440}
        {{- if $backupTo }}
        - name: backup
          secret: {secretName: {{ $backup.secret | default (print $name "-backup") | quote }}, defaultMode: 0440}
        {{- end }}
        {{- with $backup.claim }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ quote . }}}
        {{- end }}
        {{- if .Values.prometheus.serviceMonitor }}
        - name: prometheus
          secret: {secretName: {{ include "ringd.prometheusSecret" . | quote }}, defaultMode: 0440}
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.class }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
---
# With three replicas, every key keeps a majority of its owners while one member is away.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ quote $name }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "ringd.selector" . }}
