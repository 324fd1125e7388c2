#!/bin/sh
# Runs before the package is removed or upgraded. For a removal, dpkg passes "remove" and rpm passes 0.
set -e

case "$1" in
remove | 0)
	if [ -d /run/systemd/system ]; then
		systemctl stop ringd.service
	fi
	if command -v systemctl >/dev/null; then
		systemctl --no-reload disable ringd.service || true
	fi
	;;
esac
