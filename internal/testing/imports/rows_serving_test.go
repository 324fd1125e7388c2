package imports

// servingRows are the rows of the layers from callers to wiring.
var servingRows = []row{
	{
		folder:  "client/...",
		why:     "the client is imported by programs other than members: it brings nothing of the server with it",
		within:  []string{"client/...", "api/ringd/v1", "internal/access/certs", "internal/base/idreuse", "internal/base/exempt", "internal/base/clock", "internal/base/gate", "internal/base/rawsock", "replica/clientseries", "internal/format/knownerror", "internal/format/memberheader", "internal/format/pipewire", "internal/format/position", "internal/base/textfile", "internal/base/workers", "internal/format/lockrecord", "ring/...", "replica/causal/..."},
		outside: []string{grpc, protobuf, xsys, otel + "/trace", otel + "/attribute", otel + "/codes"},
		tests:   []string{"devcluster"},
	},
	{
		folder:  "internal/load/...",
		why:     "load measures any store that is handed to it, ringd and others alike: it knows none of them",
		within:  []string{"internal/load/...", "internal/base/clock"},
		outside: []string{hdr},
	},
	{
		folder:  "internal/feature/bulk/...",
		why:     "bulk reads and stores all records through a client, for ringctl and for members alike",
		within:  []string{"internal/feature/bulk/...", "client", "ring", "api/ringd/v1", "internal/base/clock", "internal/format/redisrecord"},
		outside: []string{protobuf, xsys},
		tests:   []string{"internal/testing/fakecluster", grpc},
	},
	{
		folder:  "internal/feature/backup/...",
		why:     "ringctl and members make backups with the same code, which knows a cluster only as a client does",
		within:  []string{"internal/feature/backup/...", "internal/feature/bulk/...", "client", "api/ringd/v1", "internal/base/clock", "internal/base/durable", "internal/base/textfile", "internal/base/yield", "internal/format/redisrecord", "internal/base/sortkey"},
		outside: []string{protobuf, age, flate, xsync, flock},
		tests:   []string{"internal/testing/fakecluster", "internal/testing/s3test", grpc},
	},
	{
		folder:  "internal/feature/backup/objects",
		why:     "objects is the only package that talks to S3, and it knows nothing about backups",
		within:  []string{"internal/base/durable", "internal/base/yield"},
		outside: []string{minio},
		tests:   []string{"internal/testing/s3test"},
	},
	{
		folder:  "cmd/ringctl/...",
		why:     "ringctl is a client that prints: it gets all its information from a member",
		within:  []string{"cmd/ringctl/...", "client/...", "internal/format/counts", "internal/format/jsonscan", "internal/format/listcursor", "internal/format/mailbox", "internal/format/redisdb", "internal/format/redisrecord", "internal/format/pageorder", "api/ringd/v1", "internal/base/bytesize", "internal/base/clock", "internal/access/certs", "internal/base/duration", "internal/base/homedir", "internal/load/...", "internal/feature/bulk/...", "internal/feature/backup/...", "internal/format/resp", "internal/format/linkstatus", "internal/format/knownerror", "internal/base/textfile", "internal/base/version", "internal/base/durable"},
		outside: []string{grpc, protobuf, cobra, pflag, goPretty, mpb, term, xsys, xtext, yaml},
		tests:   []string{".", "devcluster", "internal/testing/fakecluster", "internal/testing/redistest", "internal/testing/remains", "internal/testing/s3test", "service", pebble},
	},
	{
		folder: "internal/feature/ordered", pure: true, std: pureBans,
		why:    "ordered merges the partitions' pages, for members and for the simulation",
		within: []string{"ring", "replica/causal", "replica/crdt", "replica", "quorum", "internal/format/scanpage", "internal/format/term"},
		tests:  []string{"cluster/state", "internal/testing/vnodetest", "storage", "storage/simstore", "vnode"},
	},
	{
		folder: "internal/feature/readbatch", pure: true, std: pureBans,
		why:    "readbatch decides what reads of strict keys that share messages may answer, and the coordinator drives it",
		within: []string{"ring", "replica/causal", "replica", "replica/register", "quorum"},
	},
	{
		folder: "internal/feature/txn/strict", pure: true, std: pureBans,
		why:    "strict decides what the transactions of clients read and write, for members and for the simulation",
		within: []string{"replica/causal", "replica", "replica/joint", "replica/register", "quorum", "ring", "replica/txn", "internal/feature/txn/queue"},
		tests:  []string{"internal/feature/txn/turns", "cluster/state"},
	},
	{
		folder: "internal/feature/txn/queue", pure: true, std: pureBans,
		why: "queue decides which requests share a turn, for members and for the simulation",
	},
	{
		folder: "internal/feature/txn/hold", clock: true,
		why: "hold only delays requests",
	},
	{
		folder: "internal/feature/txn/turns", clock: true,
		why:    "turns only orders goroutines",
		within: []string{"internal/feature/txn/queue"},
	},
	{
		folder: "internal/feature/feed", clock: true,
		why:     "feed drives the requests of a reader, and knows neither gRPC nor the owners' logs",
		within:  []string{"internal/feature/feed/wake", "internal/feature/ordered", "replica/causal", "replica", "ring", "quorum", "cluster/state", "internal/base/clock", "internal/base/memory"},
		outside: []string{xxhash, xsync},
		tests:   []string{"client", "internal/front/grpc", "internal/request", "api/ringd/v1", "internal/access/admission", grpc, protobuf},
	},
	{
		folder: "internal/feature/feed/wake", pure: true, std: pureBans,
		why:     "wake decides when readers ask for changes, and the simulation drives it",
		within:  []string{"replica", "ring"},
		outside: []string{xxhash},
	},
	{
		folder: "internal/feature/topic", clock: true,
		why:    "topic routes messages over links that it is handed, and knows neither grants, connections nor stored data",
		within: []string{"replica", "ring", "internal/base/clock", "internal/base/memory", "internal/base/glob", "internal/base/event", "internal/peer/peerpb"},
	},
	{
		folder: "internal/feature/redis/command", pure: true, std: pureBans,
		why:    "a command is a function of keys, arguments, a time and a seed, so that it can be executed again",
		within: []string{"internal/format/redisdb", "internal/format/resp", "internal/feature/redis/value", "internal/feature/redis/paged", "internal/format/pageorder", "internal/base/glob"},
		tests:  []string{"internal/testing/reference"},
	},
	{
		folder: "internal/feature/redis/keyset", pure: true, std: pureBans,
		why:     "keyset decides about stored results and locks: runners store what it decides, and the model explores it",
		within:  []string{"internal/feature/redis/command", "internal/format/redisdb", "internal/format/resp", "internal/feature/redis/value", "internal/feature/redis/paged", "internal/format/pageorder", "replica", "cluster/state", "replica/txn"},
		outside: []string{xxhash},
	},
	{
		folder: "internal/feature/redis/paged", pure: true, std: pureBans,
		why:    "paged arranges items in pages, and knows neither what they mean nor where pages are kept",
		within: []string{"internal/format/pageorder"},
	},
	{
		folder: "internal/feature/redis/script/...", std: driverBans,
		why:     "a script reaches nothing but the commands of its execution",
		within:  []string{"internal/feature/redis/script/...", "internal/feature/redis/command", "internal/format/resp", "internal/base/memory"},
		outside: []string{gopherLua},
	},
	{
		folder: "internal/feature/redis/store", std: driverBans, clock: true,
		why: "store drives keysets over the strict keys of the member that it is given, and knows neither connections nor grants",
		within: []string{
			"internal/feature/redis/command", "internal/feature/redis/keyset", "internal/format/redisdb", "internal/format/resp", "internal/feature/redis/script", "internal/feature/ordered", "replica/txn", "internal/feature/txn/hold", "internal/feature/txn/queue", "internal/feature/txn/turns",
			"internal/feature/redis/paged", "replica/causal", "replica/crdt", "replica/joint", "replica", "replica/register", "ring", "quorum", "quorum/liveness", "cluster/state",
			"internal/base/clock", "internal/base/memory", "internal/base/gate", "internal/base/workers", "internal/base/schedule", "internal/base/waves",
		},
	},
	{
		folder: "internal/feature/redis/value", pure: true, std: pureBans,
		why:    "value is what a Redis key holds, and knows no commands",
		within: []string{"internal/feature/redis/paged"},
	},
	{
		folder: "internal/request", clock: true,
		why: "request carries out the requests of every front end, and so knows neither gRPC nor the member's wiring",
		within: []string{
			"internal/access/pacing", "internal/base/exempt", "api/ringd/v1", "replica/causal", "cluster/account", "cluster/state", "replica/crdt", "internal/access/admission",
			"internal/access/audit", "internal/access/guard", "internal/base/clock", "internal/base/memory", "internal/base/pause",
			"internal/feature/feed", "internal/format/callresult", "internal/format/counts", "internal/format/lockrecord", "internal/format/jsonpatch", "internal/format/mailbox", "internal/format/mergepatch",
			"internal/format/redisdb", "internal/format/resp", "internal/format/term", "internal/feature/ordered",
			"internal/feature/redis/command", "internal/feature/redis/keyset", "internal/feature/redis/store", "internal/request/checks",
			"internal/request/feeds", "internal/request/idempotency", "internal/request/keyio",
			"internal/request/listing", "internal/request/records", "internal/request/workpool", "internal/feature/topic",
			"internal/feature/txn/hold", "internal/feature/txn/strict", "quorum", "replica/register", "replica", "ring",
		},
		outside: []string{protobuf},
		tests:   []string{"handoff", "storage/simstore", "vnode"},
	},
	{
		folder: "internal/request/checks", clock: true,
		why: "checks is shared by all parts of request, so it imports none of them",
		within: []string{
			"api/ringd/v1", "replica/causal", "cluster/account", "cluster/state", "replica/crdt", "internal/access/audit",
			"internal/access/guard", "internal/base/clock", "internal/format/counts", "quorum", "replica",
		},
		outside: []string{protobuf},
	},
	{
		folder: "internal/request/workpool", clock: true,
		why: "workpool runs jobs, and does not know what they do",
		within: []string{
			"internal/base/workers",
		},
	},
	{
		folder: "internal/request/keyio", clock: true,
		why: "keyio reads and writes keys for the parts of request, and knows none of their operations",
		within: []string{
			"api/ringd/v1", "replica/causal", "cluster/state", "replica/crdt", "internal/base/clock", "internal/feature/ordered",
			"internal/request/checks", "quorum", "replica",
		},
		outside: []string{protobuf},
	},
	{
		folder: "internal/request/records", clock: true,
		why: "records reaches admission only through its Executor, and knows no other group of operations",
		within: []string{
			"internal/access/pacing", "api/ringd/v1", "replica/causal", "cluster/state", "replica/crdt", "internal/base/clock", "internal/format/counts",
			"internal/format/lockrecord", "internal/format/redisdb", "internal/format/redisrecord", "internal/feature/redis/keyset", "internal/feature/redis/store",
			"internal/request/checks", "internal/request/keyio", "internal/request/workpool", "quorum", "replica/register",
			"replica", "ring",
		},
		outside: []string{protobuf, xxhash},
	},
	{
		folder: "internal/request/listing", clock: true,
		why: "listing only reads, and knows neither sessions nor admission",
		within: []string{
			"internal/access/pacing", "api/ringd/v1", "replica/causal", "cluster/account", "cluster/state", "replica/crdt", "internal/base/clock",
			"internal/format/listcursor", "internal/format/term", "internal/feature/ordered", "internal/request/checks", "internal/request/workpool",
			"quorum", "replica/register", "replica", "ring",
		},
		outside: []string{protobuf, lru, xrate},
		tests:   []string{"internal/access/admission"},
	},
	{
		folder: "internal/request/feeds", clock: true,
		why: "feeds translates between clients and package feed, and knows neither sessions nor admission",
		within: []string{
			"internal/access/pacing", "api/ringd/v1", "replica/causal", "cluster/account", "cluster/state", "replica/crdt", "internal/access/guard",
			"internal/base/gate", "internal/base/memory", "internal/feature/feed", "internal/format/position", "internal/request/checks", "internal/request/keyio", "replica/register",
			"replica", "ring",
		},
		outside: []string{protobuf, xxhash},
		tests:   []string{"internal/base/clock"},
	},
	{
		folder: "internal/request/idempotency", clock: true,
		why: "idempotency wraps any operation, so it knows neither the table nor how an operation runs",
		within: []string{
			"api/ringd/v1", "replica/causal", "cluster/account", "cluster/state", "replica/crdt", "internal/base/clock",
			"internal/format/callresult", "internal/format/counts", "replica/clientseries", "internal/request/checks", "internal/request/keyio", "internal/request/workpool",
			"internal/feature/txn/strict", "quorum", "replica/register", "replica", "ring",
		},
		outside: []string{protobuf, xxhash},
	},
	{
		folder: "internal/admin", clock: true,
		why: "admin translates between the wire and the cluster state, and reaches the member only through its Backend",
		within: []string{
			"api/ringd/v1", "replica/causal", "cluster", "cluster/account", "cluster/state", "replica/crdt", "replica", "ring", "internal/access/password",
			"internal/base/bytesize", "internal/base/clock", "internal/base/duration", "internal/base/version", "internal/format/counts",
			"internal/admin/reports", "internal/front/grpc", "internal/request", "internal/request/checks",
		},
		outside: []string{grpc, protobuf},
	},
	{
		folder: "internal/admin/reports",
		why:    "reports is plain data, so that the parts of a member need not import the services",
		within: []string{"replica", "replica/causal", "ring"},
	},
	{
		folder: "internal/front/grpc", clock: true,
		why: "the gRPC front end only translates: it has no way to the data but a session of request, and knows nothing of admin",
		within: []string{
			"api/ringd/v1", "replica", "internal/request", "internal/access/guard", "internal/base/clock", "internal/format/memberheader", "internal/format/pipewire",
		},
		outside: []string{grpc, protobuf},
		tests: []string{
			"replica/causal", "cluster/account", "cluster/state", "replica/crdt", "quorum", "ring",
			"internal/access/admission", "internal/access/audit", "internal/access/password", "internal/base/memory",
		},
	},
	{
		folder: "internal/front/...", clock: true,
		why: "a front end only translates: without quorum, causal and the member, it has no way to the data but a session of request, which checks grants",
		within: []string{
			"internal/front/...", "internal/request", "internal/format/jsonscan", "api/ringd/v1", "replica", "internal/access/guard", "internal/access/origin",
			"internal/base/bytesize", "internal/base/clock", "internal/base/memory", "internal/base/duration", "internal/base/gate", "internal/format/position",
			"replica/clientseries", "internal/base/glob", "internal/base/rawsock", "internal/base/workers", "internal/base/wrongport", "internal/feature/redis/command", "internal/format/redisdb", "internal/format/resp",
		},
		outside: []string{gzip, protobuf},
	},
	{
		folder: "internal/feature/site", clock: true,
		why: "site connects clusters, and leaves to pass and mirror what they say to each other",
		within: []string{
			"internal/feature/site/...", "internal/format/knownerror", "internal/format/linkstatus", "api/ringd/v1", "ring", "replica", "cluster/state", "cluster/account",
			"internal/access/certs", "internal/access/guard", "internal/base/clock", "internal/base/memory", "internal/feature/feed", "internal/peer/wire", "internal/request",
		},
		outside: []string{grpc, protobuf, xsync, xxhash},
	},
	{
		folder: "internal/feature/site/home", pure: true, std: pureBans,
		why:    "home decides which site is the home of a type, and the simulation drives it",
		within: []string{"replica", "cluster/state"},
	},
	{
		folder: "internal/feature/site/mirror", clock: true,
		why: "mirror copies strict keys over a line that it is handed, and knows neither connections nor grants",
		within: []string{
			"internal/feature/site/mirror/mirrorpb", "internal/feature/site/pass", "internal/feature/feed", "internal/feature/ordered", "internal/base/clock",
			"replica/causal", "replica/register", "replica", "ring", "quorum", "cluster/state",
		},
		outside: []string{protobuf, xxhash, xsync},
	},
	{
		folder:  "internal/feature/site/mirror/mirrorpb",
		why:     "mirrorpb is generated",
		outside: []string{protobuf},
	},
	{
		folder: "internal/feature/site/pass", pure: true, std: pureBans,
		why:     "pass decides what one site sends to another, and the simulation drives it",
		within:  []string{"replica/causal", "replica", "ring"},
		outside: []string{xxhash},
		tests:   []string{"internal/testing/vnodetest", "replica/crdt", "vnode", "storage", "storage/simstore"},
	},
	{
		folder:  "internal/feature/site/pipe",
		why:     "pipe carries bytes, and does not know what they mean",
		outside: []string{zstd},
	},
	{
		folder: "internal/monitor/...", clock: true,
		why: "the monitor reads what the parts of a member tell about themselves, and none of them knows the monitor",
		within: []string{
			"internal/monitor/...", "api/ringd/v1", "internal/admin/reports", "internal/front/grpc", "internal/request", "cluster", "cluster/account", "cluster/state", "cluster/datadir", "handoff/...", "replica", "ring", "storage/pebblestore",
			"vnode/executor", "internal/access/admission", "internal/access/certs", "internal/base/bytesize", "internal/base/clock", "internal/base/memory", "internal/base/event", "internal/feature/feed", "internal/feature/feed/wake", "internal/peer", "internal/format/linkstatus", "internal/format/redisdb", "internal/feature/topic", "internal/base/version",
		},
		outside: []string{grpc, protobuf, otel, prometheus, xxhash},
		tests:   []string{"internal/access/origin"},
	},
	{
		folder: "internal/feature/entity", clock: true,
		why: "entities reach their states through the client, like any program, and so need no protocol of their own",
		within: []string{
			"client", "api/ringd/v1", "replica/causal", "replica/crdt", "replica", "ring", "cluster/state", "internal/format/callresult", "replica/clientseries", "internal/format/jsonscan", "internal/format/mailbox", "internal/base/idreuse", "internal/base/exempt",
			"internal/base/clock", "internal/base/event", "internal/base/gate", "internal/base/workers", "internal/monitor/metrics", "internal/monitor/reading", "internal/monitor/tracing", "internal/feature/topic",
		},
		outside: []string{xxhash, xsync},
		tests:   []string{"internal/access/pacing", "internal/monitor/alarm", grpc, protobuf},
	},
	{
		folder: "internal/member/kube",
		why:    "kube reads two objects with net/http: Kubernetes' own client would add tens of modules",
	},
	{
		folder: "internal/member", clock: true,
		why:     "member wires one member, for ringd and for tests",
		within:  []string{all},
		outside: []string{all},
	},
	{
		folder: "internal/member/cuts", clock: true,
		why:    "cuts asks the vnodes which keys transactions have used, and knows nothing about backups' formats",
		within: []string{"cluster", "cluster/state", "replica", "ring", "internal/front/grpc", "api/ringd/v1", "internal/base/clock", "internal/feature/txn/hold"},
	},
	{
		folder: "internal/member/backups", clock: true,
		why: "backups decides when a member makes a backup, and reaches its own vnodes only through the keeper",
		within: []string{
			"internal/feature/backup/...", "internal/feature/bulk/...", "client", "cluster", "cluster/state", "replica", "ring", "internal/front/grpc", "api/ringd/v1",
			"internal/base/clock", "internal/base/event", "internal/request", "internal/request/records", "internal/format/redisrecord",
		},
		outside: []string{protobuf},
	},
	{
		folder: "internal/member/coordinator", clock: true, std: driverBans,
		why: "the coordinator drives quorum, and reaches stored data only through messages to vnodes",
		within: []string{
			"internal/access/pacing", "quorum", "replica/causal", "replica", "ring", "cluster", "cluster/state", "vnode", "vnode/executor", "internal/admin/reports", "internal/request", "internal/feature/ordered", "internal/peer", "replica/txn", "internal/feature/txn/hold", "internal/feature/txn/queue", "internal/feature/txn/strict", "internal/feature/txn/turns",
			"internal/access/admission", "internal/base/clock", "internal/base/event", "internal/base/memory",
			"internal/feature/readbatch", "quorum/liveness", "internal/base/schedule", "internal/base/waves",
			"internal/monitor/metrics", "internal/monitor/reading", "internal/monitor/tracing",
		},
		outside: []string{xsync},
		tests:   []string{"internal/testing/nodetest", "cluster/datadir", "api/ringd/v1", "internal/front/grpc", "handoff/upkeep", "storage/pebblestore", grpc},
	},
	{
		folder: "internal/member/data", clock: true,
		why: "data keeps the store and the vnodes, and knows neither clients nor other members",
		within: []string{
			"storage", "storage/pebblestore", "vnode", "vnode/batch", "vnode/executor", "handoff/upkeep", "cluster", "cluster/state", "cluster/datadir", "replica/crdt", "replica", "ring", "internal/base/sortkey",
			"internal/base/clock", "internal/base/durable", "internal/base/event", "internal/base/memory", "internal/base/yield", "internal/monitor/metrics", "internal/monitor/reading",
			"internal/admin/reports",
		},
		tests: []string{"internal/testing/nodetest", pebble, goFuse},
	},
	{
		folder: "internal/member/maintenance", clock: true, std: driverBans,
		why: "the keeper drives handoff, and reaches vnodes and other members only through the coordinator",
		within: []string{
			"internal/member/coordinator", "handoff", "handoff/upkeep", "replica/causal", "replica", "ring", "cluster", "cluster/state", "cluster/datadir", "vnode", "storage",
			"internal/base/clock", "internal/base/event", "internal/monitor/metrics", "internal/monitor/reading",
			"replica/txn", "internal/feature/txn/strict", "internal/feature/redis/store", // only to settle transactions, and to salvage Redis' keys
			"internal/admin/reports",
			"replica/crdt",             // only to tell data types in a salvage or a purge
			"internal/request/records", // only for the rules for entities
			"storage/pebblestore",      // only for scrubs, and for the store that is salvaged
		},
		outside: []string{xrate},
		tests:   []string{"internal/testing/nodetest", "internal/member/data", "internal/base/memory"},
	},
	{
		folder: "internal/member/stoppolicy", pure: true, std: pureBans,
		why:    "stoppolicy decides when a member may stop, from facts that the member collects",
		within: []string{"cluster/state", "replica", "ring"},
	},
	{
		folder: "internal/member/stopcheck", clock: true,
		why:    "stopcheck asks the members for the facts that stoppolicy needs, and never opens the store",
		within: []string{"internal/front/grpc", "api/ringd/v1", "cluster", "cluster/state", "internal/member/stoppolicy", "internal/monitor", "replica", "ring"},
	},
	{
		folder: "internal/member/crowded", clock: true,
		why:    "crowded tracks keys with too many siblings, and reads them only through its Config",
		within: []string{"cluster/state", "internal/base/clock", "internal/base/event", "internal/monitor/reading", "quorum", "replica"},
	},
	{
		folder: "internal/base/idreuse",
		why:    "entities pass this guard to the client, whose public API must not offer it",
	},
	{
		folder: "internal/base/exempt",
		why:    "entities and the request core share this mark, and neither may import the other",
	},
	{
		folder: "internal/member/quotas", clock: true,
		why:    "quotas only reads the store, and reaches other members only through its Config",
		within: []string{"replica/causal", "cluster/account", "cluster/state", "internal/base/bytesize", "internal/base/clock", "internal/base/event", "internal/base/yield", "internal/format/callresult", "internal/monitor/reading", "replica", "ring", "storage"},
		tests:  []string{"internal/testing/nodetest", "storage/simstore"},
	},
	{
		folder: "internal/member/elastic", clock: true,
		why:    "elastic commits a member's own join or leave, and knows only the cluster state",
		within: []string{"cluster", "cluster/state", "internal/base/event", "ring"},
	},
	{
		folder: "internal/member/observe", clock: true,
		why:     "observe records finished requests, and makes none itself",
		within:  []string{"internal/access/pacing", "internal/access/admission", "cluster/state", "replica/crdt", "internal/base/clock", "internal/base/event", "internal/member/coordinator", "internal/member/crowded", "internal/member/data", "internal/monitor", "internal/monitor/hot", "internal/monitor/metrics", "internal/monitor/reading", "internal/request", "internal/feature/txn/strict", "quorum", "replica", "ring"},
		outside: []string{prometheus},
	},
	{
		folder: "internal/member/pods", clock: true,
		why:    "pods makes a member follow its StatefulSet, and never opens the store",
		within: []string{"internal/admin/reports", "cluster", "cluster/state", "internal/base/clock", "internal/base/event", "cluster/datadir", "internal/member/kube", "internal/member/elastic", "internal/member/stopcheck", "internal/member/stoppolicy", "internal/monitor/reading", "ring"},
	},
	{
		folder: "internal/member/services", clock: true,
		why:    "services routes calls to members, and leaves their execution to entity",
		within: []string{"internal/request", "client", "cluster", "cluster/state", "internal/base/clock", "internal/feature/entity", "internal/member/coordinator", "internal/monitor/metrics", "internal/monitor/reading", "internal/monitor/tracing", "internal/peer", "replica", "ring"},
	},
	{
		folder: "internal/member/topics", clock: true,
		why:    "topics connects the hub to the cluster's members, and knows nothing of stored data",
		within: []string{"cluster", "cluster/state", "internal/base/clock", "internal/base/memory", "internal/peer", "internal/feature/topic", "ring"},
	},
	{
		folder: "internal/member/ports", clock: true,
		why: "ports passes its callers to a session or to the transport, and can't reach stored data in any other way",
		within: []string{
			"api/ringd/v1", "internal/request", "internal/request/checks", "internal/front/grpc", "internal/front/http", "internal/front/redis", "internal/monitor/reading", "internal/monitor/web",
			"internal/peer", "internal/peer/peerpb", "internal/feature/topic", "cluster", "cluster/account", "cluster/state", "replica", "ring",
			"internal/access/audit", "internal/access/certs", "internal/access/connlimit", "internal/access/guard", "internal/access/origin",
			"internal/access/password", "internal/access/tlsport", "internal/format/memberheader",
			"internal/base/clock", "internal/base/event", "internal/base/gate", "internal/base/memory", "internal/base/version",
			"client", // only for the interface Local
		},
		outside: []string{grpc, protobuf, prometheus, lru, sockaddr},
		tests:   []string{xsys},
	},
	{
		folder: ".",
		why:    "package ringd is the public face of a member, and decides nothing itself",
		within: []string{"client", "cluster", "cluster/state", "internal/feature/entity", "internal/member"},
	},
	{
		folder: "service",
		why:    "service gives Go's types to what internal/feature/entity runs",
		within: []string{"client", "internal/feature/entity", "internal/format/jsonscan"},
		tests:  []string{".", "devcluster", "api/ringd/v1", prometheus, grpc, protobuf, otel, otlp},
	},
	{
		folder:  "daemon",
		why:     "daemon is the command line around package ringd",
		within:  []string{".", "internal/member", "internal/base/bytesize", "internal/base/duration", "internal/base/event", "internal/base/homedir", "internal/base/memory", "internal/base/textfile", "internal/base/version", "internal/format/typo"},
		outside: []string{cobra, goSystemd, grpc, logr, otel, pflag, yaml},
	},
	{
		folder: "devcluster",
		why:    "devcluster starts members as any program does",
		within: []string{".", "api/ringd/v1", "internal/base/memory"},
		tests:  []string{"client", "service"},
	},
	{
		folder:  "cmd/ringd/...",
		why:     "ringd wires everything together",
		within:  []string{all},
		outside: []string{all},
	},
	{
		folder:  "examples/...",
		why:     "an example uses only what other programs can import",
		within:  []string{".", "examples/...", "client/...", "service", "devcluster", "api/ringd/v1"},
		outside: []string{protobuf, xnet},
	},
}
