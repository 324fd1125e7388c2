## Benchmarks
# To list the ARGS of a part, run its command with --help in bench/, as in "go run . peers --help".

# Which Go benchmarks "make bench" runs, and how long it runs each.
BENCH ?= .
BENCHTIME ?= 1s

# The ringd that "make bench RUN=baseline" compares with.
BASELINE ?=

# bench/ is a module of its own, so that ringd does not depend on the other stores.
BENCH_COMMAND = $(BUILD) && cd bench && $(GO) run . $(part) $(ARGS)

.PHONY: bench

bench: ## Go benchmarks, or the measurement of clusters that RUN names
	$(call run-parts,go)

#: Go benchmarks (BENCH=regexp, PKG=packages, BENCHTIME)
bench.go = $(GO) test -run '^$$' -bench '$(BENCH)' -benchtime $(BENCHTIME) -benchmem $(PKG)
#: the tests of bench/
bench.test = cd bench && $(GO) test ./...
#: ringd beside etcd, Redis and NATS, by Go clients and over HTTP; takes a quarter of an hour (ARGS)
bench.peers = $(BENCH_COMMAND)
#: YCSB on 3 GB beside etcd and MongoDB; needs mongod, and 25 GB of disk (ARGS="--mongod PATH")
bench.ycsb = $(BENCH_COMMAND)
#: a light client beside six heavy loads, beside the last release (ARGS="--only counts,redis")
bench.tenants = $(BENCH_COMMAND)
#: scans, queries and the upkeep of indexes, beside the last release (ARGS="--only scan,query-1")
bench.scans = $(BENCH_COMMAND)
#: ringd beside another build: as it is, with TLS, with six members (BASELINE=path, ARGS)
bench.baseline = \
	test -n "$(BASELINE)" || { echo "name the other build, as in: make bench RUN=baseline BASELINE=/usr/bin/ringd"; exit 2; }; \
	$(BUILD) && cd bench && for arrangement in "" --tls "--members 6 --clients 8"; do \
		$(GO) run . peers --baseline $(abspath $(BASELINE)) --only ringd,baseline --operations put,get --sizes 100 --keys 20000 $$arrangement $(ARGS) || exit 1; \
	done
#: how ringd's costs grow, and its limits (ARGS="--tables values,overload")
bench.growth = $(BENCH_COMMAND)
#: one member with 1, 10 and 100 million keys, and a join; takes over an hour, and 40 GB of disk (ARGS="--data DIR")
bench.keys = $(BENCH_COMMAND)
#: clusters of 3 to 100 members, and the loss of a zone (ARGS="--records FILE")
bench.members = $(BENCH_COMMAND)
#: strict keys beside etcd: compare-and-set, reads, failing members; takes five minutes (ARGS)
bench.strict = $(BENCH_COMMAND)
#: transactions beside etcd's, and beside MULTI; takes seven minutes (ARGS)
bench.transactions = $(BENCH_COMMAND)
#: calls beside proto.actor, messages between entities, the cost of a feed, a million entities; needs redis-server (ARGS="--tables calls,feed")
bench.services = $(BENCH_COMMAND)
#: topics beside NATS (ARGS)
bench.topics = $(BENCH_COMMAND)
#: the Redis port beside Redis, a kill, waiting clients, large keys; needs redis-server (ARGS)
bench.redis = $(BENCH_COMMAND)
#: backups and restores of 500 MB and 5 GB, beside the last release; needs SeaweedFS' weed, and 35 GB of disk (ARGS)
bench.backups = $(BENCH_COMMAND)
#: restarts, a rebuild, moves and a scrub with 500 MB and 5 GB on each member; needs 40 GB of disk (ARGS="--data DIR")
bench.recovery = $(BENCH_COMMAND)
#: how each queue recovers from an outage, under a CPU limit; needs root, and takes ten minutes (ARGS="--only hints,locks")
bench.backlogs = $(BUILD) && cd bench && $(GO) run ./backlogs $(ARGS)
#: the p99 during pauses, compactions, moves and backups, beside the last release (ARGS="--cases pauses,rebuild")
bench.latency = $(BENCH_COMMAND)
#: 30 minutes of overwrites and deletions: rate and disk space; needs 15 GB of disk (ARGS)
bench.churn = $(BENCH_COMMAND)
#: the CPU time of a get through each library, and of a strict put, beside a bare request
bench.sdk = $(client-test.build) && $(SDK_PYTHON) -m conformance.cpu_time
