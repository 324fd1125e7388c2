# The container that holds a pod's namespaces.
FROM scratch
COPY busybox /busybox
USER 65535
ENTRYPOINT ["/busybox", "sh", "-c", "trap exit TERM; /busybox sleep 1000000 & wait"]
