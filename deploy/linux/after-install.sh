#!/bin/sh
# Runs after dpkg or rpm has installed or upgraded the package. It never starts or restarts ringd: a new member has
# to be configured first, and members are restarted one at a time.
set -e

getent group ringd >/dev/null || groupadd --system ringd
getent passwd ringd >/dev/null ||
	useradd --system --gid ringd --home-dir /var/lib/ringd --no-create-home --shell /usr/sbin/nologin ringd
[ -d /var/lib/ringd ] || install -d -o ringd -g ringd -m 0700 /var/lib/ringd

# The configuration may hold secrets.
chgrp ringd /etc/ringd
chmod 0750 /etc/ringd

if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
	# A member that is still starting is not active yet, but has a process.
	if systemctl show --property=MainPID ringd.service | grep -q '=[1-9]'; then
		echo 'ringd: the previous version still runs. Run "systemctl restart ringd", on one member at a time.'
		exit 0
	fi
fi
echo 'ringd: to start a member, edit /etc/ringd/ringd.yaml and run "systemctl enable --now ringd".'
echo 'ringd: the manual is in /usr/share/doc/ringd. Begin with docs/install.md, or open html/index.html.'
