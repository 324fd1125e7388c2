# shellcheck shell=bash
# Functions that the checks share.

step() { printf '\n== %s\n' "$*"; }

fail() {
	echo "FAILED: $*" >&2
	exit 1
}

# needs fails unless the given programs are installed.
needs() {
	for program; do
		command -v "$program" >/dev/null || fail "this check needs $program"
	done
}

# prints TEXT COMMAND... fails unless the command succeeds and prints the text.
prints() {
	local out
	out=$("${@:2}") || fail "${*:2}: $out"
	grep -F -- "$1" <<<"$out" || fail "${*:2} does not print $1: $out"
}

# eventually repeats a command until it succeeds, for up to two minutes.
eventually() {
	local end=$((SECONDS + 120)) out
	until out=$("$@" 2>&1); do
		((SECONDS < end)) || fail "$*: $out"
		sleep 0.5
	done
}

# begin_as_root creates the directory $work, which is deleted at the end.
begin_as_root() {
	((EUID == 0)) || fail "this check needs root"
	needs unshare ip
	work=$(mktemp -d)
	export work
	trap 'rm -rf --one-file-system "$work"' EXIT
}

# isolated runs a function with its own network, mounts and processes. They all end with it.
isolated() {
	unshare --net --pid --mount-proc --kill-child bash -euo pipefail -c "$(declare -f); ip link set lo up; $1"
}

# release COMMIT DIR builds the release of a commit for this machine.
release() {
	go run -C deploy ./release -commit "$1" -targets "linux/$(go env GOHOSTARCH)" -out "$2"
}
