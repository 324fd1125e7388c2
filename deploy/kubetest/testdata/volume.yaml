---
apiVersion: v1
kind: PersistentVolume
metadata:
  name: ${VOLUME}
spec:
  accessModes: [ReadWriteOnce]
  capacity:
    storage: 1Ti
  local:
    path: ${DISK}/volumes/${VOLUME}
  # While the node has this label, no new pod can use the volume.
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions:
            - {key: "unreachable-${VOLUME}", operator: DoesNotExist}
