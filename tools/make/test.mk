## Tests
# The tiers of tests. CONTRIBUTING.md says where a new test goes.

# How often "make stress" runs the tests, and how many busy loops compete with them for the cores.
COUNT ?= 20
LOAD ?= $(shell echo $$((2 * $$(getconf _NPROCESSORS_ONLN))))

# The commits that "make compare" compares; "." is the working tree. Empty means the last release, and the working tree.
BEFORE ?=
AFTER ?=

# A test's folder decides its tier. CONTRIBUTING.md describes the tiers.
# Some tests of clusters can't move to tests/, because they use unexported names or are examples. The slowest come first.
INTEGRATION := ./internal/member ./cmd/ringctl/internal/command ./tests/integration/... ./cluster ./client/coord ./service \
	./jepsen/internal/faultfs ./devcluster ./examples/...
# The packages of E2E_IDLE mostly wait for timeouts. Each of the others fills two cores.
E2E_IDLE := ./jepsen ./jepsen/alarms ./jepsen/internal/clockshift ./jepsen/onewriter
E2E := ./tests/e2e ./jepsen/everything $(E2E_IDLE)
MODELS := ./internal/testing/model/...

# The race detector would find nothing in these unit tests, because they start no goroutines.
SEQUENTIAL := $(addprefix ./,internal/testing/sim ring causal replica sortkey crdt vnode quorum handoff cluster/state \
	$(addprefix vnode/internal/,changelog hints history indexes records tree view) \
	internal/redis/command internal/format/resp internal/redis/paged internal/redis/value)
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
BACKUP_TEST := $(TEST) -tags nightly ./jepsen/backups -count=1 -v
# The race detector needs cgo. The tag keeps Pebble from compiling a C library then, which ringd does not use.
RACE := -race -tags pebblegozstd
# By default, the detector sleeps for a second before each exit. It also maps its shadow memory anew for each large
# allocation, and then spends a quarter of its time in page faults.
RACE_ENV := CGO_ENABLED=1 GORACE="atexit_sleep_ms=0 clear_shadow_mmap_threshold=1073741824 $(GORACE)"
# Under the race detector, each seed of the store's crash test takes most of a minute. So only the first runs there.
RACE_SKIP := -skip 'TestCrashAtEverySync/seed_[1-9]'

# With these flags, make runs its targets one after the other, and a failure hides none of them.
EACH := --keep-going --jobs 1

.PHONY: test-long race-unit race-clusters race-build e2e-clusters e2e-jepsen nightly nightly-faults nightly-register
.PHONY: nightly-disasters nightly-simulated many-cores plants older-releases compare age test-all test-rest race stress
.PHONY: everything

test-long: ## the exhaustive models, all fixed seeds of the simulation, and all rounds of the property tests
	$(TEST) $(SEQUENTIAL) $(MODELS) ./storage/pebblestore

race-unit:
	@$(RACE_ENV) $(TEST) $(RACE) $(RACE_SKIP) $(CONCURRENT)

# Clusters miss their deadlines if they compete for the cores with a compiler, or with too many other clusters.
# But one package alone leaves the cores idle for half of the time.
race-clusters: race-build
	$(RACE_ENV) $(TEST) $(RACE) -p 2 -parallel 3 $(INTEGRATION)

# race-build compiles the tests of "race-clusters" on all cores, and neither links nor runs them.
race-build:
	@$(RACE_ENV) $(GO) list $(RACE) -test -export $(INTEGRATION) >/dev/null

e2e-clusters:
	$(TEST) $(PARALLEL) ./tests/e2e

e2e-jepsen:
	failed=0; \
	$(TEST) $(PARALLEL) ./jepsen/everything || failed=1; \
	$(TEST) -p 2 $(PARALLEL) $(E2E_IDLE) && exit $$failed

# The simulation has no deadlines, so it takes the CPU time that the runs under faults leave.
nightly: ## fresh seeds, planted bugs, unit tests under the race detector, upgrades, other stores, the browser and job queues; needs root and .ci/install
	failed=0; \
	$(MAKE) $(EACH) race-unit many-cores e2e-jepsen older-releases compare age bench-test page-test queue-test JOBS=300 QUEUES=bullmq-16,sidekiq STORES=ringd || failed=1; \
	$(MAKE) sdk-ledger || failed=1; \
	$(MAKE) backup-contents ARGS="-backups.rounds 4 -backups.count 6" || failed=1; \
	$(MAKE) --keep-going --jobs 2 nightly-faults nightly-simulated && exit $$failed

nightly-faults:
	$(MAKE) $(EACH) soak HOURS=0.17 one-writer TIME=10m nightly-register nightly-disasters restarts disk-faults TRIALS=27

nightly-register:
	$(MAKE) jepsen WORKLOAD=register TIME=30s

nightly-disasters:
	$(MAKE) operator-disasters TIME=5m

# Every tenth seed gets eight further runs, so these are 576.
nightly-simulated:
	nice -n 19 $(MAKE) $(EACH) sim RUNS=320 ARGS=-sim.regressions=false plants

# On up to three cores, a member has a single executor. Only the tests get the variable, not the compiler.
many-cores: ## whole members with six executors each, as on 16 cores
	$(TEST) -exec 'env GOMAXPROCS=16' -count=1 -short -p 1 -parallel 3 ./tests/smoke ./tests/integration ./tests/integration/mirror

plants: ## check that the simulation finds planted bugs (ARGS=-sim.plants adds those that take minutes)
	$(TEST) -tags nightly ./internal/testing/sim -count=1 -timeout 0 -run '^TestRunsFindPlants$$' $(ARGS)

older-releases: ## upgrades and restores from the releases before the last; "e2e" has the last
	$(TEST) -tags nightly ./jepsen/everything -count=1 $(PARALLEL) -run '^TestOlderReleases$$'

compare: ## what ordinary applications cost, counted on the last release and on the working tree (BEFORE, AFTER: commits)
	$(TEST) -tags nightly ./jepsen/everything -count=1 -v -run '^TestCompare$$' $(if $(BEFORE),-ringd.before '$(BEFORE)') $(if $(AFTER),-ringd.after '$(AFTER)')

age: ## all features on a cluster with the history of years, and its costs beside those of its youth; needs nginx
	$(TEST) -tags nightly ./jepsen/everything -count=1 -v -run '^TestAge$$'

test-all: test test-rest ## all Go tests of this module

test-rest: test-long integration e2e plants older-releases

race: RACE_SKIP :=
race: integration

stress: ## repeat tests while busy loops take the cores, until one fails (PKG, RUN=regexp, COUNT, LOAD)
	@test "$(origin PKG)" != file || { echo "name the packages, as in: make stress PKG=./service"; exit 2; }
	$(GO) test -run '^$$' $(PKG)
	@for i in $$(seq $(LOAD)); do (while kill -0 $$$$ 2>/dev/null; do :; done) & done; \
	set -x; $(GO) test -run '$(value RUN)' -count $(COUNT) -failfast -timeout 0 $(PARALLEL) $(PKG)

everything: ## all features at once through each operation, such as a restore; prints the table
	$(TEST) -tags nightly ./jepsen/everything -count=1 -v $(PARALLEL) -skip '^Test(Compare|Age)$$'
