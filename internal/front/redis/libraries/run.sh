#!/usr/bin/env bash
# Runs Redis' own tools and real libraries against three members: make redis-test
# The tests find the members' ports on 127.0.0.1 in REDIS_PORTS and SENTINEL_PORTS. Each language has a database of its own.
set -euo pipefail
cd "$(dirname "$0")"

command -v redis-cli >/dev/null || { echo "there is no redis-cli: apt-get install redis-tools"; exit 1; }

work=$(mktemp -d)
mkfifo "$work/ready"
../../../../bin/ringd dev --dir "$work" --base-port 0 --partitions 8 >"$work/ready" 2>"$work/log" &
dev=$!
trap 'kill "$dev" || true; wait; rm -rf "$work"' EXIT
read -r <"$work/ready" || { cat "$work/log"; exit 1; }

ports() { sed -E "s/.*\"$1\":\"127.0.0.1:([0-9]+)\".*/\1/" "$work"/n?/endpoints.json | paste -sd ' '; }
REDIS_PORTS=$(ports redis)
SENTINEL_PORTS=$(ports redis_sentinel)
export REDIS_PORTS SENTINEL_PORTS GO=${GO:-go} PYTHON=${PYTHON:-/usr/bin/python3}

# The first command creates the bucket type. On a busy machine, that can take longer than one command may.
for port in $REDIS_PORTS; do
	for _ in {1..60}; do
		[[ $(redis-cli -h 127.0.0.1 -p "$port" -n 15 SET first 1) == OK ]] && break
		sleep 0.5
	done
done

failed=0
"$GO" test -count=1 -vet=off . || failed=1
"$PYTHON" -B libraries_test.py || failed=1
node --test-reporter=spec libraries.test.js || failed=1
node --test-reporter=spec failover.test.js || failed=1 # comes last, because it ends members
((failed == 0)) || tail -n 40 "$work/log"
exit "$failed"
