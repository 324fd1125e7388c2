#!/bin/sh
# Waits for the end of its input. Then it ends the processes in the control group $1, and removes the group and the
# directory $2. The input also ends when the test dies.
set -eu
read -r _ || true
echo 1 >"$1/cgroup.kill"
while grep -q 'populated 1' "$1/cgroup.events"; do sleep 0.1; done
find "$1" -depth -type d -delete
rm -rf --one-file-system "$2"
