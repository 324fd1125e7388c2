#!/usr/bin/env bash
# Installs both programs from this repository's git URL, and uses them outside the checkout: make deploy-test RUN=go-install
set -euo pipefail
cd "$(dirname "$0")/../.."
. deploy/check/lib.sh

check() {
	PATH=$work/bin:$PATH
	local version
	version=$(ringd --version | cut -d ' ' -f 2)
	[[ $version != *+dev ]] || fail "ringd does not know its version"
	ringd dev --dir dev >dev.log 2>&1 &
	eventually ringctl put carts alice milk

	step "one version"
	prints "ringctl $version" ringctl version
	prints "version $version" ringctl status
	prints "ringd_build_info{version=\"$version\"} 1" curl -fsS --noproxy '*' http://127.0.0.1:7602/metrics

	step "store files, and read one through another member"
	ringctl import "$(go env GOROOT)/src/net" --bucket go
	ringctl get go http/server.go --addr 127.0.0.1:7620 | cmp - "$(go env GOROOT)/src/net/http/server.go"
}

needs curl
begin_as_root
module=$(go list -m)
url=file://$PWD
commit=$(git rev-parse HEAD)
cd "$work"

step "go install from $url"
# Only the protocol "file" is allowed, so git can't ask the host in the module's path.
GIT_ALLOW_PROTOCOL=file GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0="url.$url.insteadOf" GIT_CONFIG_VALUE_0="https://$module" \
	GOPRIVATE=$module GOBIN=$work/bin go install "$module/cmd/ringd@$commit" "$module/cmd/ringctl@$commit"
isolated check
step "passed"
