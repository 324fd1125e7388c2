#!/bin/sh
# Runs after the package was removed, purged or upgraded. Even a purge keeps the data, which may be the last copy,
# and the user who owns it.
set -e

if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
fi

case "$1" in
purge | 0)
	if [ -d /var/lib/ringd ] && ! rmdir /var/lib/ringd 2>/dev/null; then
		echo 'ringd: the data in /var/lib/ringd is kept. Delete it if you no longer need it.'
	fi
	;;
esac
