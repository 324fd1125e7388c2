#!/usr/bin/env bash
# Runs Redis' own tools and real libraries against three members: make client-test RUN=redis
# The tests find the members' ports on 127.0.0.1 in REDIS_PORTS and SENTINEL_PORTS. Each language has a database of its own.
set -euo pipefail
cd "$(dirname "$0")"

command -v redis-cli >/dev/null || { echo "there is no redis-cli: apt-get install redis-tools"; exit 1; }

export GO=${GO:-go} PYTHON=${PYTHON:-/usr/bin/python3}
work=$(mktemp -d)
mkfifo "$work/ready"
trap 'stop_cluster; rm -rf "$work"' EXIT

ports() { sed -E "s/.*\"$1\":\"127.0.0.1:([0-9]+)\".*/\1/" "$work"/data/n?/endpoints.json | paste -sd ' '; }

start_cluster() {
	../../../../bin/ringd dev --dir "$work/data" --base-port 0 --partitions 8 >"$work/ready" 2>>"$work/log" &
	dev=$!
	read -r <"$work/ready" || { cat "$work/log"; exit 1; }
	REDIS_PORTS=$(ports redis)
	SENTINEL_PORTS=$(ports redis_sentinel)
	export REDIS_PORTS SENTINEL_PORTS

	# The first command creates the bucket type. On a busy machine, that can take longer than one command may.
	for port in $REDIS_PORTS; do
		for _ in {1..60}; do
			[[ $(redis-cli -h 127.0.0.1 -p "$port" -n 15 SET first 1) == OK ]] && break
			sleep 0.5
		done
	done
}

stop_cluster() {
	kill -CONT "$dev" || true
	kill "$dev" || true
	wait
	rm -rf "$work/data"
}

failed=0
start_cluster
"$GO" test -count=1 -vet=off . || failed=1
"$PYTHON" -B libraries_test.py || failed=1
node --test-reporter=spec libraries.test.js || failed=1
SIGNAL=SIGTERM node --test-reporter=spec failover.test.js || failed=1
stop_cluster

start_cluster
kill -STOP "$dev" # or it would restart the killed member, and clients could do without a failover
SIGNAL=SIGKILL node --test-reporter=spec failover.test.js || failed=1
((failed == 0)) || tail -n 60 "$work/log"
exit "$failed"
