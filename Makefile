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
# What a target runs: some of its parts, as in "make e2e RUN=age,compare". In a target without parts,
# it is a regular expression that selects tests, scenarios or trials.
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
PROTO_ROOTS := $(wildcard api internal/peer internal/feature/site/mirror)

BUILD = $(GO) build $(STAMP) -o bin/ ./cmd/ringd ./cmd/ringctl

# A part of a target is a shell command in the variable TARGET.PART. The comment "#:" above it describes it.
# run-parts is the recipe of a target with parts. It runs those that RUN names, or else those in its
# argument. It runs them one after the other, and a failure hides none of them.
run-parts = @failed=0; $(foreach part,$(or $(selected-parts),$(1)),$(run-part) || failed=1;) exit $$failed
run-part = echo "make $@ RUN=$(part)"; ($(or $($@.$(part)),$(error "make $@" has no part "$(part)", only $(all-parts))))
selected-parts = $(subst $(comma), ,$(filter-out .,$(RUN)))
all-parts = $(sort $(patsubst $@.%,%,$(filter $@.%,$(.VARIABLES))))
comma := ,

# These rules of awk print the heading of each included file with its targets, and the parts of the targets.
LIST_TARGETS = /^\#\# / { print "\n" substr($$0, 4) } /^[a-z0-9-]+:.*\#\# / { printf "  make %-14s %s\n", $$1, $$2 }
LIST_PARTS = /^\#: / { about = substr($$0, 4) } \
	/^[a-z0-9-]+\.[a-z0-9-]+ =/ { split($$0, name, "[. ]"); printf "      RUN=%-19s %s\n", name[2], about }

# The other targets, by subject. These files also set TEST and the lists of packages, for the targets below.
include $(addprefix tools/make/,test.mk lint.mk faults.mk clients.mk bench.mk release.mk)

.DEFAULT_GOAL := help
.PHONY: help help-all run build install test generate site

help: ## show this text
	@awk -F ':.*## ' '$(LIST_TARGETS)' $(MAKEFILE_LIST)

help-all: ## also show the parts of each target, which RUN selects
	@awk -F ':.*## ' '$(LIST_TARGETS) $(LIST_PARTS)' $(MAKEFILE_LIST)

run: build ## a cluster on this machine until Ctrl-C (NODES, DEV_DIR, BASE_PORT)
	./bin/ringd dev --nodes $(NODES) --dir $(DEV_DIR) --base-port $(BASE_PORT)

build: ## bin/ringd and bin/ringctl: static, like those of a release
	$(BUILD)

install: ## ringd and ringctl, into ~/go/bin (GOBIN)
	$(GO) install $(STAMP) ./cmd/ringd ./cmd/ringctl

test: ## unit tests, five simulated runs, and one cluster of real processes; or the tests of PKG
ifeq ($(PKG),./...)
	@failed=0; \
	$(TEST) -short $(PARALLEL) $(UNIT) || failed=1; \
	$(TEST) -run '^TestAllocations' ./tests/integration/requests || failed=1; \
	$(TEST) -tags clockshift ./internal/base/clock && exit $$failed
else
	$(TEST) -short $(PARALLEL) $(PKG)
endif

generate: ## regenerate code from the .proto files, and the reference pages from the code
	$(call run-parts,protocol pages)

#: the code of the .proto files; the first time takes minutes
generate.protocol = for root in $(PROTO_ROOTS); do $(BUF) generate $$root -o $$root || exit 1; done
#: the reference pages, and the chart's alert rules
generate.pages = \
	$(GO) test ./cmd/ringd ./cmd/ringctl/internal/command ./internal/monitor ./internal/feature/redis/command -run '^TestReferencePages$$' -update && \
	cp deploy/monitoring/alerts.yml deploy/helm/ringd/alerts.yml
#: docs/page.png, the web page of a cluster with some traffic; needs Node, npm and Chromium
generate.picture = $(BUILD) && cd internal/monitor/web/browsertest && $(NPM_CI) && node picture.js "$(CURDIR)/docs/page.png"

site: ## the manual as HTML with a search, in site/; fails if a link is broken; needs mkdocs
	@command -v mkdocs >/dev/null || { echo "apt-get install mkdocs"; exit 1; }
	PYTHONDONTWRITEBYTECODE=1 mkdocs build --site-dir "$(SITE)"
