#!/usr/bin/env bash
# Installs, upgrades, removes and purges the Debian package in a fresh root file system: make deploy-test RUN=package
# FROM is the commit to upgrade from. MIRROR is the Debian mirror, if debootstrap's default does not suit.
set -euo pipefail
cd "$(dirname "$0")/../.."
. deploy/check/lib.sh

inside() { env -i PATH=/usr/sbin:/usr/bin chroot "$root" "$@"; }

# unit prints a setting of the installed unit.
unit() { sed -n "s/^$1=//p" "$root/usr/lib/systemd/system/ringd.service"; }

# exec_unit does what systemd would. It runs the unit's command with the unit's user and limits, and with a file
# system that is read-only except for the state directory.
exec_unit() {
	local state files
	state=/var/lib/$(unit StateDirectory)
	files=$(unit LimitNOFILE)
	if ! ulimit -n "$files" 2>/dev/null; then
		echo "this machine allows $(ulimit -Hn) open files, not $files"
	fi
	umask "$(unit UMask)"
	exec unshare --mount env -i PATH=/usr/sbin:/usr/bin chroot "$root" sh -ec "
		mount --bind $state $state
		mount -o remount,bind,ro /
		exec setpriv --reuid $(unit User) --regid $(unit Group) --init-groups --no-new-privs --bounding-set -all \
			$(unit ExecStart)"
}

start() {
	touch "$work/started"
	exec_unit &
	member=$!
	# A member answers "status" while it starts, but writes this file only when it serves.
	eventually test "$root/var/lib/ringd/endpoints.json" -nt "$work/started"
	prints ringd inside stat -c 'runs as %U' "/proc/$member"
	grep 'open files' "/proc/$member/limits"
}

stop() {
	kill "$member"
	wait "$member" || fail "ringd stopped with exit code $?"
}

configure() { printf '%s\n' 'log-level: warn' 'replicas: 1' "$@" >>"$root/etc/ringd/ringd.yaml"; }

# contents prints every key of the bucket "files", and a checksum of its value.
contents() {
	inside ringctl keys files | sort | while read -r key; do
		echo "$key $(inside ringctl get files "$key" | sha256sum)"
	done
}

check_fresh_install() {
	step "install"
	inside dpkg --install /new.deb
	prints "ringd $version" inside ringd --version
	[[ $(inside systemctl is-enabled ringd) == disabled ]] || fail "the unit is enabled"

	step "without a configuration, no cluster is formed"
	exec_unit &
	local refused=$!
	eventually test ! -e "/proc/$refused"
	if wait "$refused"; then fail "ringd reported no error"; fi

	step "systemd-analyze verify"
	local findings
	findings=$(inside systemd-analyze verify --man=no ringd.service 2>&1) && [[ -z $findings ]] || fail "$findings"
	echo "no findings"
	step "systemd-analyze security"
	inside systemd-analyze security --offline=yes --threshold=20 --no-pager ringd.service

	step "configure and start"
	configure 'bootstrap-expect: 1'
	start
	eventually inside ringctl put carts alice milk
	prints milk inside ringctl get carts alice
	stop
	inside dpkg --purge ringd
	rm -r "$root/var/lib/ringd"
}

check_upgrade() {
	step "install the old package, and store data"
	inside dpkg --install /old.deb
	configure 'bootstrap: true'
	inside systemctl enable ringd
	start
	eventually inside ringctl commit --yes
	eventually inside ringctl put carts alice milk
	inside ringctl import /usr/share/doc --bucket files
	contents >"$work/before"
	[[ -s $work/before ]] || fail "nothing was stored"

	step "upgrade"
	inside dpkg --refuse-downgrade --install /new.deb
	prints enabled inside systemctl is-enabled ringd
	prints 'bootstrap: true' cat "$root/etc/ringd/ringd.yaml"
	stop
	start
	prints "version $version" inside ringctl status
	contents | diff "$work/before" -
	echo "all $(wc -l <"$work/before") values are unchanged"
	stop
}

check_removal() {
	step "remove"
	inside dpkg --remove ringd
	[[ ! -e $root/usr/bin/ringd && -e $root/etc/ringd/ringd.yaml ]] || fail "ringd is left, or its configuration is not"

	step "purge"
	inside dpkg --purge ringd
	local left
	left=$(inside find / -xdev '(' -name 'ringd*' -o -name '*ringctl*' ')' -prune)
	[[ $left == /var/lib/ringd ]] || fail "only the data should be left, not $left"

	step "install again: the data is still there"
	inside dpkg --install /new.deb
	configure
	start
	prints milk inside ringctl get carts alice
	stop
}

check() {
	root=$work/root
	mount --bind "$root" "$root"
	mount -t proc proc "$root/proc"
	cp "$work"/old/*.deb "$root/old.deb"
	cp "$work"/new/*.deb "$root/new.deb"
	version=$(inside dpkg-deb --field /new.deb Version)
	check_fresh_install
	check_upgrade
	check_removal
}

needs debootstrap
begin_as_root
step "build the packages and a root file system"
release "${FROM:-eac9cf4}" "$work/old"
release HEAD "$work/new"
unshare --mount debootstrap --variant=minbase --include=systemd,ca-certificates bookworm "$work/root" ${MIRROR:+"$MIRROR"} | tail -n 3
isolated check
step "passed"
