#!/usr/bin/env bash
# Builds the release twice, with another umask and time zone, and compares all files: make deploy-test RUN=dist
# The arguments are those of deploy/release. With COLD=1, the second build uses an empty build cache.
set -euo pipefail
cd "$(dirname "$0")/../.."
. deploy/check/lib.sh

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
go build -C deploy -o "$work/release" ./release

step "first build"
"$work/release" -repository . -out "$work/first" "$@"

step "second build"
[[ -z ${COLD:-} ]] || export GOCACHE=$work/cache
umask 077
TZ=Asia/Tokyo "$work/release" -repository . -out "$work/second" "$@"

diff --recursive "$work/first" "$work/second"
cat "$work/first/SHA256SUMS"
step "passed: both builds are identical"
