## Releases and deployments
# What a release contains, and the tests of its packages, image and chart.

# What "make dist" builds: a commit or tag, and systems such as linux/amd64,linux/arm64 (empty is all).
# MAINTAINER is written into the packages, as NAME <ADDRESS>.
COMMIT ?= HEAD
TARGETS ?=
MAINTAINER ?=
RELEASE = -commit "$(COMMIT)" $(if $(TARGETS),-targets "$(TARGETS)") $(if $(MAINTAINER),-maintainer "$(MAINTAINER)")

# Where "make manifests" writes.
MANIFESTS ?= deploy/kubernetes

# How many scenarios "make kube-test" runs at once. Each has a cluster of its own. RUN selects scenarios.
AT_ONCE ?= 3

.PHONY: dist manifests deploy-test kube-test

dist: ## archives, packages, client libraries and the image's contents in dist/, from a commit (COMMIT, TARGETS, MAINTAINER)
	$(call run-parts,release)

#: all of that
dist.release = rm -rf dist && $(GO) run -C deploy ./release $(RELEASE)
#: only the wheel and the npm tarball, from the working tree; needs npm and python3-hatchling
dist.sdk = sdk/pack.sh dist

manifests: ## render deploy/kubernetes from the chart; needs helm
	for name in access certificates policy services statefulset; do \
		text=$$(helm template ringd deploy/helm/ringd -n ringd --set tls.certManager=true --show-only templates/$$name.yaml) || exit 1; \
		printf '# "make manifests" renders this file. docs/kubernetes.md says how to use it.\n%s\n' "$$text" | \
			sed '/^$$/d; s|^# Source: |# Source: deploy/helm/|' >$(MANIFESTS)/$$name.yaml; \
	done

deploy-test: ## the tests of deploy/, or the check of a release that RUN names
	$(call run-parts,files)

# deploy/ is a module of its own, too. Its tests run the programs in bin/.
#: packaging, chart and compose file; the tests of the chart need helm
deploy-test.files = $(BUILD) && cd deploy && $(GO) test -count=1 $(PARALLEL) ./...
#: the Debian package of the last commit under a real systemd; needs root and debootstrap
deploy-test.systemd = cd deploy && $(GO) test -tags box -count=1 -timeout 30m -v ./box ./systemdtest
#: build the release twice and compare (TARGETS; COLD=1 compiles everything again)
deploy-test.dist = deploy/check/dist.sh $(RELEASE)
#: install, upgrade and purge the Debian package (FROM, MIRROR); needs root and debootstrap
deploy-test.package = deploy/check/package.sh
#: build the image and run a member in it; needs root and buildah
deploy-test.image = deploy/check/image.sh
#: go install from this clone's git URL, and use the programs; needs root and curl
deploy-test.go-install = deploy/check/go-install.sh

kube-test: ## the chart and the manifests on a real Kubernetes node, under writes (RUN=scenario, AT_ONCE); needs root
	cd deploy && $(GO) test -tags box -count=1 -v -timeout 0 -run 'TestKubernetes/($(value RUN))' ./kubetest -at-once $(AT_ONCE)
