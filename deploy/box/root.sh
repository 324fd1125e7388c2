#!/bin/sh
# Builds the Debian root of all boxes in the directory $1, unless it is there. The caller holds a lock.
set -eu
root=$1
[ ! -d "$root" ] || exit 0
new=$root.new
rm -rf --one-file-system "$new"

# The second line is what a Kubernetes node needs.
packages=systemd,dbus,iproute2,procps,curl,ca-certificates
packages=$packages,containerd,runc,containernetworking-plugins,nftables,busybox-static
debootstrap --variant=minbase --include=$packages bookworm "$new" ${MIRROR:+"$MIRROR"}
# Unlike apt, debootstrap can't choose among the alternatives that buildah depends on.
chroot "$new" sh -ec 'apt-get update; apt-get install --yes --no-install-recommends buildah; apt-get clean'
mv "$new" "$root"
