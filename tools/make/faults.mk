## Simulations, and real processes under faults
# jepsen/DESIGN.md says what the runs of real processes check.

# The workload, faults and duration of "make jepsen" (see "go run ./jepsen list").
# HOURS is the duration of "make jepsen RUN=soak", and WORKLOADS limits it to some workloads, such as strict,locks.
WORKLOAD ?= set
NEMESIS ?= partition-halves,kill
TIME ?= 60s
HOURS ?= 1
WORKLOADS ?=

# How many trials "make disk-faults" makes; 0 makes each once. RUN selects trials by their names.
TRIALS ?= 0

# How many runs "make sim" simulates. Their seeds are SEED, SEED+1, and so on.
RUNS ?= 1000
# Which keys the runs of "make sim" have: all, strict (only strict keys, which is much faster), transactions, batches (transactions that share reads), joints (transactions in one phase), others, feeds (keys with change feeds), ranges (keys that are listed in order), indexes (keys that are queried and dropped), raise (while the cluster gets more replicas), sites (in three linked clusters), or many (on 300 members).
KEYS ?= all

BACKUP_TEST = $(TEST) -tags nightly ./tests/backups -count=1 -v

.PHONY: sim jepsen disk-faults backup-test

sim: ## simulated runs of the state machines, each decided by its seed (RUNS, SEED, KEYS, ARGS)
	$(call run-parts,seeds)

#: those runs
sim.seeds = $(GO) test ./internal/testing/sim -run '^TestRuns$$' -count=1 -timeout 0 -v -sim.runs $(RUNS) -sim.seed $(SEED) -sim.workloads $(KEYS) $(ARGS)
#: check that the simulation finds planted bugs (ARGS=-sim.plants adds those that take minutes)
sim.plants = $(TEST) -tags nightly ./internal/testing/sim -count=1 -timeout 0 -run '^TestRunsFindPlants$$' $(ARGS)

jepsen: ## real processes under faults: one workload, or the part that RUN names; network faults need root
	$(call run-parts,workload)

#: one run under faults (WORKLOAD, NEMESIS, TIME, SEED)
jepsen.workload = $(GO) run ./jepsen run --workload $(WORKLOAD) --nemesis $(NEMESIS) --time $(TIME) --seed $(SEED)
#: runs under faults with fresh seeds, until one does not pass (HOURS, WORKLOADS)
jepsen.soak = $(GO) run ./jepsen soak --hours $(HOURS) --workload "$(WORKLOADS)"
#: 100 entities pay each other by messages, under faults (TIME=10m, SEED); needs root
jepsen.payments = $(GO) run ./jepsen run --workload payments --nemesis kill-one,pause,partition-one,partition-long,join-and-leave \
	--rate 50 --time $(TIME) --seed $(SEED)
#: a bank on three members, which commits in joint writes, under faults and moves (TIME=20m, SEED; GOMAXPROCS=16 gives six executors); needs root
jepsen.joint-writes = $(GO) run ./jepsen run --workload transfers --members 3 --nemesis in-turn,replace --rate 100 --time $(TIME) --seed $(SEED)
#: every operation and way to read against a model, under faults (TIME, SEED); cuts need root
jepsen.one-writer = $(GO) run ./jepsen one-writer --time $(TIME) --seed $(SEED)
#: an operator's random commands at linked sites, against a ledger of writes (TIME, SEED, ARGS="--ringd PATH --ringctl PATH")
jepsen.operator-sites = $(GO) run ./jepsen one-writer --sites --time $(TIME) --seed $(SEED) $(ARGS)
#: an operator who copies, recovers and restores one cluster; a seed for each minute (TIME, SEED, ARGS)
jepsen.operator-disasters = $(GO) run ./jepsen one-writer --disasters --each 1m --time $(TIME) --seed $(SEED) $(ARGS)
#: 100 kills, power losses and restarts under writes, after which no member may be taken for rolled back (SEED); needs root
jepsen.restarts = $(TEST) -tags nightly ./jepsen -count=1 -timeout 0 -v -run '^TestNoInnocentMemberIsRebuilt$$' -restarts.seed $(SEED) $(ARGS)
#: linked clusters, 80 ms apart: two runs under faults, and three measurements; needs root, takes twenty minutes
jepsen.sites = for scenario in faults islands delay cost copy; do $(GO) run ./jepsen sites $$scenario || exit 1; done
#: backups against a model, and during transfers (SEED, ARGS="-backups.rounds 6 -backups.count 10")
jepsen.backup-contents = $(BACKUP_TEST) -parallel 2 -run 'TestModel|TestBank' -backups.seed $(SEED) $(ARGS)

disk-faults: ## one fault in one file of one member, for every kind of file, and restores of all members from snapshots (TRIALS, SEED, RUN=regexp, ARGS="--ringd PATH"); needs root
	$(GO) run ./jepsen disk-faults --trials $(TRIALS) --seed $(SEED) --only '$(value RUN)' $(ARGS)

backup-test: ## backups under faults, against a model, and during transfers (RUN=regexp of scenarios, SEED, ARGS); needs SeaweedFS' weed
	failed=0; \
	$(BACKUP_TEST) -parallel 4 -run 'TestBackups/($(value RUN))' $(ARGS) || failed=1; \
	$(if $(filter .,$(value RUN)),$(jepsen.backup-contents) &&) exit $$failed
