# Everything here needs Go 1.27, make and git. "integration" also needs a C compiler, as Go's race detector does.
# Linters and generators are pinned in tools/ and run by go. .ci/install installs the other programs that tests need.
GO ?= go

# All targets compile as a release does, so they share their compiled packages, also with other clones.
# With cgo, Pebble would use the C allocator, whose overhead takes a member beyond --memory.
export CGO_ENABLED ?= 0
# The compiler and the linker are faster if they rarely collect garbage.
export GOFLAGS := -trimpath '-toolexec=env GOGC=off GOMEMLIMIT=1GiB' $(shell $(GO) env GOFLAGS)

# Where "make run" puts its members' data, and how many members it starts.
DEV_DIR ?= ./.dev
NODES ?= 3
BASE_PORT ?= 7600

# The packages that "make test", "make bench" and "make stress" run.
PKG ?= ./...
# A regular expression that selects tests, scenarios or trials.
RUN ?= .
# The seed that decides what a randomized target runs; 0 draws one.
SEED ?= 0
# Further arguments for the program that a target runs.
ARGS ?=

# Where "make site" writes. MkDocs empties that directory first.
SITE := site

# In a git clone, the programs get their version even if GOFLAGS turns that off.
STAMP = $(shell git rev-parse HEAD >/dev/null 2>&1 && echo -buildvcs=auto)

# Building buf takes minutes the first time. BUF may name an installed one.
BUF ?= $(GO) tool -modfile=tools/generate/go.mod buf
# The folders that .proto files are named relative to (see buf.yaml).
PROTO_ROOTS := $(wildcard api internal/peer internal/site/mirror)

# LIST prints the targets that have a description, under the heading of each included file.
LIST = awk -F ':.*\#\# ' '/^\#\# / { print "\n" substr($$0, 4) } /^[a-z0-9-]+:.*\#\# / { printf "  make %-18s %s\n", $$1, $$2 }'

# The other targets, by subject. These files also set TEST and the lists of packages, for the targets below.
include $(addprefix tools/make/,test.mk faults.mk clients.mk lint.mk bench.mk release.mk)

.DEFAULT_GOAL := help
.PHONY: help help-all run build install test integration e2e lint generate site

help: ## show this text
	@$(LIST) Makefile
	@echo '"make help-all" also lists the targets for tests, faults, clients, benchmarks and releases.'

help-all:
	@$(LIST) $(MAKEFILE_LIST)

run: build ## a cluster on this machine until Ctrl-C (NODES, DEV_DIR, BASE_PORT)
	./bin/ringd dev --nodes $(NODES) --dir $(DEV_DIR) --base-port $(BASE_PORT)

build: ## bin/ringd and bin/ringctl: static, like those of a release
	$(GO) build $(STAMP) -o bin/ ./cmd/ringd ./cmd/ringctl

install: ## ringd and ringctl, into ~/go/bin (GOBIN)
	$(GO) install $(STAMP) ./cmd/ringd ./cmd/ringctl

test: ## unit tests, five simulated runs, and one cluster of real processes; or the tests of PKG
ifeq ($(PKG),./...)
	@failed=0; \
	$(TEST) -short $(PARALLEL) $(UNIT) || failed=1; \
	$(TEST) -run '^TestAllocations' ./internal/member || failed=1; \
	$(TEST) -tags clockshift ./internal/base/clock && exit $$failed
else
	$(TEST) -short $(PARALLEL) $(PKG)
endif

integration: race-unit race-clusters ## under the race detector: clusters in one process, and unit tests with goroutines

e2e: e2e-clusters e2e-jepsen ## clusters of real processes; some tests need root, to cut networks and to mount file systems

lint: lint-root $(addprefix lint-,$(MODULES)) lint-tags compat lint-python ## gofumpt, go vet, staticcheck and go.mod tidy in all modules, compat, flake8 and mypy

generate: ## regenerate code from the .proto files, and the reference pages from the code (the first time takes minutes)
	@for root in $(PROTO_ROOTS); do \
		echo "buf generate $$root"; \
		$(BUF) generate $$root -o $$root || exit 1; \
	done
	$(GO) test ./cmd/ringd ./cmd/ringctl/internal/command ./internal/monitor ./internal/redis/command -run '^TestReferencePages$$' -update
	cp deploy/monitoring/alerts.yml deploy/helm/ringd/alerts.yml

site: ## the manual as HTML with a search, in site/; fails if a link is broken; needs mkdocs
	@command -v mkdocs >/dev/null || { echo "apt-get install mkdocs"; exit 1; }
	PYTHONDONTWRITEBYTECODE=1 mkdocs build --site-dir "$(SITE)"
