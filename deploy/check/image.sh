#!/usr/bin/env bash
# Builds the image with buildah, and runs a member with TLS and accounts in it: make deploy-test RUN=image
set -euo pipefail
cd "$(dirname "$0")/../.."
. deploy/check/lib.sh

# buildah keeps its images in $work, and needs no container runtime.
buildah() {
	BUILDAH_ISOLATION=chroot command buildah --root "$work/images" --runroot "$work/run" --storage-driver vfs "$@"
}

inside() { buildah run "$container" -- "$@"; }

as_admin() { inside ringctl --tls-ca /tls/ca.crt --user admin --password-file /password "$@"; }

check() {
	step "build"
	buildah build --pull-never --build-arg "TARGETARCH=$(go env GOHOSTARCH)" \
		-f deploy/Dockerfile -t localhost/ringd "$work/dist/image"
	buildah images
	container=$(buildah from --pull-never localhost/ringd)

	step "run"
	head -c 18 /dev/urandom | base64 >"$work/password"
	buildah copy --quiet --chmod 0444 "$container" "$work/password" /password
	inside ringctl cert ca
	inside ringctl cert member 'ringd-*' ringd --out /tls
	# The member has to find its address, without any other program in the image.
	ip link add eth0 up type veth peer name eth1
	ip link set eth1 up
	ip address add 10.0.0.2/24 dev eth0
	ip address add 172.17.0.1/16 dev eth1 # as of a bridge for containers
	ip route add default via 10.0.0.1
	inside ringd --name ringd-0 --listen 0.0.0.0:7600 --bootstrap-expect 1 --replicas 1 \
		--tls-dir /tls --admin-password-file /password &
	eventually as_admin put carts alice milk
	prints milk as_admin get carts alice
	prints "at 10.0.0.2:7600" as_admin status
	prints "BEGIN CERTIFICATE" cat "$(buildah mount "$container")/etc/ssl/certs/ca-certificates.crt"
	prints 65532 ps -C ringd -o uid=,args=
}

type -P buildah >/dev/null || fail "this check needs buildah"
needs ps
begin_as_root
release HEAD "$work/dist"
isolated check
step "passed"
