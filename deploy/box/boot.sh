#!/bin/sh
# Runs as process 1 of new namespaces, and becomes systemd.
# The arguments are the Debian root, the box's directory, its address, its bridge, and pairs of paths to bind.
set -eu
[ $$ = 1 ]
debian=$1 dir=$2 address=$3 bridge=$4
shift 4

mount --make-rprivate /
cd "$dir"
mkdir -m 0755 root changes work disk
mount -t overlay -o "lowerdir=$debian,upperdir=changes,workdir=work" overlay root
cd root
mkdir disk host
mount --bind ../disk disk

mount -t proc proc proc
mount --bind proc/sys proc/sys
mount --bind proc/sys/net proc/sys/net
mount -o remount,bind,ro proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup

mount -t tmpfs -o mode=0755 tmpfs dev
for device in full null random tty urandom zero; do
	touch dev/$device
	mount --bind /dev/$device dev/$device
done
mkdir dev/pts
mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts
ln -s pts/ptmx dev/ptmx

# From here on, a symbolic link can't lead to a file of the host.
pivot_root . host
cd /
hash -r
while [ $# -gt 0 ]; do
	if [ -d "/host$1" ]; then mkdir -p "$2"; else install -D /dev/null "$2"; fi
	mount --bind -o ro "/host$1" "$2"
	shift 2
done
umount --lazy /host
rmdir /host
mount --make-rshared /

ip link set lo up
ip link add "$bridge" up type bridge
ip address add "$address/24" dev "$bridge"
ip route add default dev "$bridge"
echo box >/etc/hostname
echo '127.0.0.1 localhost box' >/etc/hosts
: >/etc/resolv.conf

# These units would reach for the host's kernel, or do work that no test has asked for.
for unit in systemd-binfmt.service systemd-modules-load.service systemd-pstore.service systemd-random-seed.service \
	systemd-remount-fs.service systemd-sysctl.service systemd-journald-audit.socket \
	proc-sys-fs-binfmt_misc.automount proc-sys-fs-binfmt_misc.mount dev-hugepages.mount \
	sys-fs-fuse-connections.mount sys-kernel-config.mount sys-kernel-debug.mount sys-kernel-tracing.mount \
	containerd.service getty.target timers.target; do
	ln -sf /dev/null /etc/systemd/system/$unit
done

exec env -i container=box setpriv \
	--bounding-set -audit_control,-audit_read,-sys_module,-sys_rawio,-sys_time,-syslog,-wake_alarm /lib/systemd/systemd
