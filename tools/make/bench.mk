## Benchmarks
# To list the ARGS of a target, run its command with --help in bench/, as in "go run . peers --help".

# Which benchmarks "make bench" runs, and how long it runs each.
BENCH ?= .
BENCHTIME ?= 1s

# The ringd that "make bench-baseline" compares with.
BASELINE ?=

.PHONY: bench bench-test bench-peers bench-ycsb bench-tenants bench-scans bench-baseline bench-growth
.PHONY: bench-keys bench-members bench-strict bench-transactions bench-services bench-topics bench-redis bench-backups
.PHONY: bench-recovery bench-backlogs bench-latency bench-churn bench-sdk

bench: ## benchmarks (BENCH=regexp, PKG=packages, BENCHTIME)
	$(GO) test -run '^$$' -bench '$(BENCH)' -benchtime $(BENCHTIME) -benchmem $(PKG)

# bench/ is a module of its own, so that ringd does not depend on the other stores.
bench-test: ## the tests of bench/
	cd bench && $(GO) test ./...

bench-peers: build ## ringd beside etcd, Redis and NATS, by Go clients and over HTTP; takes a quarter of an hour (ARGS)
	cd bench && $(GO) run . peers $(ARGS)

bench-ycsb: build ## YCSB on 3 GB beside etcd and MongoDB; needs mongod, and 25 GB of disk (ARGS="--mongod PATH")
	cd bench && $(GO) run . ycsb $(ARGS)

bench-tenants: build ## a light client beside six heavy loads, beside the last release (ARGS="--only counts,redis")
	cd bench && $(GO) run . tenants $(ARGS)

bench-scans: build ## scans, queries and the upkeep of indexes, beside the last release (ARGS="--only scan,query-1")
	cd bench && $(GO) run . scans $(ARGS)

bench-baseline: build ## ringd beside another build: as it is, with TLS, with six members (BASELINE=path, ARGS)
	@test -n "$(BASELINE)" || { echo "name the other build, as in: make bench-baseline BASELINE=/usr/bin/ringd"; exit 2; }
	cd bench && for arrangement in "" --tls "--members 6 --clients 8"; do \
		$(GO) run . peers --baseline $(abspath $(BASELINE)) --only ringd,baseline --operations put,get --sizes 100 --keys 20000 $$arrangement $(ARGS) || exit 1; \
	done

bench-growth: build ## how ringd's costs grow, and its limits (ARGS="--tables values,overload")
	cd bench && $(GO) run . growth $(ARGS)

bench-keys: build ## one member with 1, 10 and 100 million keys, and a join; takes over an hour, and 40 GB of disk (ARGS="--data DIR")
	cd bench && $(GO) run . keys $(ARGS)

bench-members: build ## clusters of 3 to 100 members, and the loss of a zone (ARGS="--records FILE")
	cd bench && $(GO) run . members $(ARGS)

bench-strict: build ## strict keys beside etcd: compare-and-set, reads, failing members; takes five minutes (ARGS)
	cd bench && $(GO) run . strict $(ARGS)

bench-transactions: build ## transactions beside etcd's, and beside MULTI; takes seven minutes (ARGS)
	cd bench && $(GO) run . transactions $(ARGS)

bench-services: ## calls beside proto.actor, messages between entities, the cost of a feed, a million entities; needs redis-server (ARGS="--tables calls,feed")
	cd bench && $(GO) run . services $(ARGS)

bench-topics: build ## topics beside NATS (ARGS)
	cd bench && $(GO) run . topics $(ARGS)

bench-redis: build ## the Redis port beside Redis, a kill, waiting clients, large keys; needs redis-server (ARGS)
	cd bench && $(GO) run . redis $(ARGS)

bench-backups: build ## backups and restores of 500 MB and 5 GB, beside the last release; needs SeaweedFS' weed, and 35 GB of disk (ARGS)
	cd bench && $(GO) run . backups $(ARGS)

bench-recovery: build ## restarts, a rebuild, moves and a scrub with 500 MB and 5 GB on each member; needs 40 GB of disk (ARGS="--data DIR")
	cd bench && $(GO) run . recovery $(ARGS)

bench-backlogs: build ## how each queue recovers from an outage, under a CPU limit; needs root, and takes ten minutes (ARGS="--only hints,locks")
	cd bench && $(GO) run ./backlogs $(ARGS)

bench-latency: build ## the p99 during pauses, compactions, moves and backups, beside the last release (ARGS="--cases pauses,rebuild")
	cd bench && $(GO) run . latency $(ARGS)

bench-churn: build ## 30 minutes of overwrites and deletions: rate and disk space; needs 15 GB of disk (ARGS)
	cd bench && $(GO) run . churn $(ARGS)

bench-sdk: sdk-build ## the CPU time of a get through each library, and of a strict put, beside a bare request
	$(SDK_PYTHON) -m conformance.cpu_time
