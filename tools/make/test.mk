## Tests
# The tiers of tests. CONTRIBUTING.md says where a new test goes.

# How often "make stress" runs the tests, and how many busy loops compete with them for the cores.
COUNT ?= 20
LOAD ?= $(shell echo $$((2 * $$(getconf _NPROCESSORS_ONLN))))

# The commits that "make e2e RUN=compare" compares; "." is the working tree. Empty means the last release, and the working tree.
BEFORE ?=
AFTER ?=

# A test's folder decides its tier. CONTRIBUTING.md describes the tiers.
# Some tests of clusters can't move to tests/, because they use unexported names or are examples. The slowest come first.
INTEGRATION := ./cmd/ringctl/internal/command ./tests/integration/... ./internal/member ./cluster ./client/coord ./service \
	./internal/testing/faultfs ./devcluster ./examples/...
# The packages of E2E_IDLE mostly wait for timeouts. Each of the others fills two cores.
E2E_IDLE := ./jepsen ./tests/alarms ./internal/testing/clockshift ./jepsen/onewriter
E2E := ./tests/e2e ./tests/everything $(E2E_IDLE)
MODELS := ./internal/testing/model/...

# The race detector would find nothing in these unit tests, because they start no goroutines.
SEQUENTIAL := $(addprefix ./,internal/testing/sim ring replica replica/causal replica/crdt internal/base/sortkey vnode quorum handoff cluster/state cluster/datadir \
	$(addprefix vnode/internal/,changelog hints history indexes records tree view) \
	internal/feature/redis/command internal/format/resp internal/feature/redis/paged internal/feature/redis/value)
# Nor in these, which test no code of the product in their own process.
UNRACED := ./tests/smoke ./internal/testing/imports ./internal/testing/links ./internal/testing/plants ./jepsen/internal/report ./jepsen/onewriter/model

# tested-except lists the packages that have tests, without those in the argument.
tested-except = $$($(GO) list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./... | grep -vxF "$$($(GO) list $(1))")
UNIT = $(call tested-except,$(INTEGRATION) $(E2E) $(MODELS))
CONCURRENT = $(call tested-except,$(INTEGRATION) $(E2E) $(MODELS) $(SEQUENTIAL) $(UNRACED))

# Tests of clusters mostly wait for them, so more run at once than there are cores.
PARALLEL := -parallel 8
# On two slow cores, a package can come near Go's limit of ten minutes. "make lint" runs go vet, so the tests leave it out.
TEST := $(GO) test -timeout 20m -vet=off
EVERYTHING := $(TEST) -tags nightly ./tests/everything -count=1
# The race detector needs cgo. The tag keeps Pebble from compiling a C library then, which ringd does not use.
RACE := -race -tags pebblegozstd
# By default, the detector sleeps for a second before each exit. It also maps its shadow memory anew for each large
# allocation, and then spends a quarter of its time in page faults.
RACE_ENV := CGO_ENABLED=1 GORACE="atexit_sleep_ms=0 clear_shadow_mmap_threshold=1073741824 $(GORACE)"
# Under the race detector, each seed of the store's crash test takes most of a minute. So only the first runs there.
# "make integration RACE_SKIP=" runs all.
RACE_SKIP := -skip 'TestCrashAtEverySync/seed_[1-9]'

.PHONY: test-long integration e2e nightly nightly-faults nightly-simulated stress

# In .ci/run, these tests get only the CPU time that clusters leave.
test-long: ## the exhaustive models, all fixed seeds of the simulation, and all rounds of the property tests
	$(TEST) -timeout 40m $(SEQUENTIAL) $(MODELS) ./storage/pebblestore

integration: ## under the race detector: unit tests with goroutines, and clusters in one process
	$(call run-parts,unit clusters)

#: unit tests with goroutines
integration.unit = $(RACE_ENV) $(TEST) $(RACE) $(RACE_SKIP) $(CONCURRENT)
# Clusters miss their deadlines if they compete for the cores with a compiler, or with too many other clusters.
# So "go list" compiles all their tests first. One package alone would leave the cores idle for half of the time.
# The tests of ringctl take over a quarter of an hour on two cores.
#: clusters in one process
integration.clusters = \
	$(RACE_ENV) $(GO) list $(RACE) -test -export $(INTEGRATION) >/dev/null && \
	$(RACE_ENV) $(TEST) $(RACE) -timeout 35m -p 2 -parallel 3 $(INTEGRATION)

e2e: ## clusters of real processes: the parts clusters and jepsen; some tests need root, to cut networks and to mount file systems
	$(call run-parts,clusters jepsen)

#: the tests in tests/e2e
e2e.clusters = $(TEST) $(PARALLEL) ./tests/e2e
#: the tests in jepsen, with the rolling upgrade from the last release
e2e.jepsen = failed=0; \
	$(TEST) $(PARALLEL) ./tests/everything || failed=1; \
	$(TEST) -p 2 $(PARALLEL) $(E2E_IDLE) && exit $$failed
# On up to three cores, a member has a single executor. Only the tests get the variable, not the compiler.
#: whole members with six executors each, as on 16 cores
e2e.many-cores = $(TEST) -exec 'env GOMAXPROCS=16' -count=1 -short -p 1 -parallel 3 ./tests/smoke ./tests/integration ./tests/integration/mirror
#: the data directories and the backups of each earlier release
e2e.older-releases = $(EVERYTHING) $(PARALLEL) -run '^TestOlderReleases$$'
#: what ordinary applications cost, counted on the last release and on the working tree (BEFORE, AFTER: commits)
e2e.compare = $(EVERYTHING) -v -run '^TestCompare$$' $(if $(BEFORE),-ringd.before '$(BEFORE)') $(if $(AFTER),-ringd.after '$(AFTER)')
#: all features on a cluster with the history of years, and its costs beside those of its youth; needs nginx
e2e.age = $(EVERYTHING) -v -run '^TestAge$$'
#: all features at once through each operation, such as a restore; prints the table
e2e.everything = $(EVERYTHING) -v $(PARALLEL) -skip '^Test(Compare|Age)$$'

# The simulation has no deadlines, so it takes the CPU time that the runs under faults leave.
nightly: ## fresh seeds, planted bugs, unit tests under the race detector, upgrades, other stores, the browser and job queues; needs root and .ci/install
	failed=0; \
	$(MAKE) integration RUN=unit || failed=1; \
	$(MAKE) e2e RUN=many-cores,jepsen,older-releases,compare,age || failed=1; \
	$(MAKE) bench RUN=test || failed=1; \
	$(MAKE) client-test RUN=page,queues,ledger JOBS=300 QUEUES=bullmq-16,sidekiq STORES=ringd || failed=1; \
	$(MAKE) jepsen RUN=backup-contents ARGS="-backups.rounds 4 -backups.count 6" || failed=1; \
	$(MAKE) --keep-going --jobs 2 nightly-faults nightly-simulated && exit $$failed

nightly-faults:
	failed=0; \
	$(MAKE) jepsen RUN=soak,one-writer HOURS=0.17 TIME=10m || failed=1; \
	$(MAKE) jepsen RUN=workload WORKLOAD=register TIME=30s || failed=1; \
	$(MAKE) jepsen RUN=operator-disasters,restarts TIME=5m || failed=1; \
	$(MAKE) disk-faults TRIALS=27 && exit $$failed

# Every tenth seed gets nine further runs, so these are 608.
nightly-simulated:
	nice -n 19 $(MAKE) sim RUN=seeds,plants RUNS=320 ARGS=-sim.regressions=false

stress: ## repeat tests while busy loops take the cores, until one fails (PKG, RUN=regexp, COUNT, LOAD)
	@test "$(origin PKG)" != file || { echo "name the packages, as in: make stress PKG=./service"; exit 2; }
	$(GO) test -run '^$$' $(PKG)
	@for i in $$(seq $(LOAD)); do (while kill -0 $$$$ 2>/dev/null; do :; done) & done; \
	set -x; $(GO) test -run '$(value RUN)' -count $(COUNT) -failfast -timeout 0 $(PARALLEL) $(PKG)
