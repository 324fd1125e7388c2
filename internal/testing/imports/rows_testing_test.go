package imports

import "slices"

// testingRows are the rows of the layer that finds faults.
var testingRows = []row{
	{
		folder:  "internal/testing/clockshift",
		why:     "jepsen uses clockshift, and must not share the code that it judges",
		outside: []string{xsys},
		tests:   []string{"api/ringd/v1", "client", protobuf},
	},
	{
		folder:  "internal/testing/faultfs",
		why:     "jepsen uses faultfs, and must not share the code that it judges",
		outside: []string{goFuse, xsys},
		tests:   []string{"api/ringd/v1"},
	},
	{
		folder: "internal/testing/clustertest",
		why:    "clustertest starts members as any program does",
		within: []string{"devcluster", "internal/testing/process", "internal/testing/wait"},
	},
	{
		folder:  "internal/testing/membertest",
		why:     "membertest reaches into members, so it may use whatever they are made of",
		within:  []string{all},
		outside: []string{grpc, protobuf},
	},
	{
		folder:  "internal/testing/expect",
		why:     "the tests inside package member use expect, so it must not import a member",
		within:  []string{"replica"},
		outside: []string{grpc},
	},
	{
		folder: "internal/testing/kubemock",
		why:    "kubemock answers as Kubernetes does, and shares no code with the package that reads the answers",
	},
	{
		folder:  "internal/testing/fakecluster",
		why:     "fakecluster answers as members would, and must not bring any of their code",
		within:  []string{"api/ringd/v1", "client"},
		outside: []string{grpc, protobuf},
	},
	{
		folder:  "internal/testing/remains",
		why:     "remains decodes a store's files without the store's code",
		outside: []string{pebble},
	},
	{
		folder: "internal/testing/s3test",
		why:    "s3test answers as S3 does, and shares no code with the client",
	},
	{
		folder: "internal/testing/imports",
		why:    "the import test reads source files; it must build when nothing else does",
	},
	{
		folder:  "internal/testing/leaktest",
		why:     "the tests of any package may use leaktest, so it can import none of them",
		outside: []string{"go.uber.org/goleak"},
	},
	{
		folder: "internal/testing/countertest",
		why:    "countertest makes up answers of vnodes, for the tests of the machines that read them",
		within: []string{"replica/causal", "replica/crdt", "replica"},
	},
	{
		folder: "internal/testing/vnodetest", pure: true, std: pureBans,
		why:    "vnodetest steps an executor for tests and for the simulation",
		within: []string{"vnode", "storage"},
	},
	{
		folder: "internal/testing/links",
		why:    "the test of links reads files; it must build when nothing else does",
		tests:  []string{goldmark},
	},
	{
		folder: "internal/testing/model/...", pure: true, std: pureBans,
		why:    "the models explore the product's pure decisions, and need neither a store nor a driver",
		within: []string{"replica/causal", "handoff"},
		tests:  []string{"internal/testing/model/explore", "internal/format/mailbox", "replica", "ring", "replica/register", "vnode", "quorum", "cluster/state", "internal/feature/redis/command", "internal/feature/redis/keyset", "internal/feature/redis/paged", "replica/txn", "internal/feature/txn/strict"},
	},
	{
		folder: "internal/testing/nodetest",
		why:    "the parts of a member use nodetest in their own tests, so it can import none of them",
		within: []string{"cluster", "cluster/datadir", "cluster/state", "replica", "ring"},
	},
	{
		folder: "internal/testing/plants",
		why:    "plants are edits of source text: they must build without the packages that they break",
	},
	{
		folder: "internal/testing/process",
		why:    "jepsen runs its members by process, so process knows only ringd's flags and its protocol",
		within: []string{"api/ringd/v1"},
	},
	{
		folder:  "internal/testing/proctest",
		why:     "proctest starts real ringd processes and speaks to them as any client does",
		within:  []string{"internal/access/certs", "internal/testing/process", "internal/testing/wait", "client/...", "api/ringd/v1"},
		outside: []string{grpc, otlp},
	},
	{
		folder: "internal/testing/redistest",
		why:    "redistest talks to a port, and knows nothing of what is behind it",
		within: []string{"internal/format/resp", "internal/testing/process"},
	},
	{
		folder:  "internal/testing/reference",
		why:     "reference renders the commands that a test passes to it",
		outside: []string{cobra, pflag},
	},
	{
		folder: "internal/testing/released",
		why:    "released unpacks earlier releases, and needs nothing of the present one",
	},
	{
		folder:  "internal/testing/seaweed",
		why:     "seaweed runs a store, and knows nothing of what ringd keeps there",
		within:  []string{"internal/testing/process", "internal/testing/wait"},
		outside: []string{minio},
	},
	{
		folder: "internal/testing/sim/...", pure: true, std: pureBans,
		why: "the simulator steps the machines in one thread, so that a seed gives the same history every time",
		within: []string{
			"internal/testing/vnodetest", "internal/testing/sim/...", "internal/feature/feed/wake", "internal/feature/site/pass", "ring/...", "replica/causal/...", "replica/crdt/...", "replica",
			"replica/register", "vnode", "vnode/batch", "quorum", "quorum/liveness", "handoff/...", "storage/...", "cluster/state", "internal/feature/ordered", "internal/format/term",
			"internal/feature/site/home", "internal/feature/site/mirror/...", "replica/txn", "internal/feature/txn/queue", "internal/feature/txn/strict",
			"internal/peer/wire",
		},
		outside: []string{xxhash, porcupine},
		tests:   []string{"internal/testing/plants"},
	},
	{
		folder: "internal/testing/sim/blocking", pure: true,
		std: slices.DeleteFunc(slices.Clone(pureBans), func(b ban) bool { return b.path == "context" }),
		why: "blocking runs mirrors and transactions as coroutines of the simulator: their calls take contexts, which only the simulator ends",
		within: []string{
			"internal/feature/site/mirror/...", "internal/feature/site/pass", "internal/feature/feed", "internal/base/clock", "ring", "replica/causal", "replica", "quorum", "cluster/state",
		},
	},
	{
		folder: "internal/testing/wait",
		why:    "the tests of any package may use wait, so it can import none of them",
	},
	{
		folder: "jepsen/...",
		why:    "jepsen judges ringd from outside: it must not share the code that it judges",
		within: []string{"jepsen/...", "client/...", "api/ringd/v1", "internal/testing/clockshift", "internal/testing/faultfs", "internal/testing/plants", "internal/testing/process"},
		// These libraries reach members and hosts, or check histories.
		outside: []string{grpc, protobuf, cobra, pflag, goFuse, porcupine, xsys},
	},
	{
		folder: "tests/alarms/faultymember",
		why:    "faultymember is the program under test for the alarms of services: it is judged, and judges nothing",
		within: []string{"service", "daemon"},
	},
	{
		folder: "tests/backups",
		why:    "backups judges by what ringctl lists and restores, and shares no code with the backups",
		tests:  []string{"internal/testing/clockshift", "internal/testing/process", "internal/testing/seaweed", "internal/format/resp", "client", "api/ringd/v1"},
	},
	{
		folder:  "jepsen/diskfaults/ingestion",
		why:     "ingestion interrupts a write in a stopped member's store, and judges nothing",
		within:  []string{"cluster/datadir", "storage", "storage/pebblestore"},
		outside: []string{pebble},
	},
	{
		folder:  "jepsen/diskfaults/layout",
		why:     "layout finds the records in a member's files, and judges nothing",
		outside: []string{pebble},
	},
	{
		folder: "tests/everything",
		why:    "everything uses ringd as programs do, and judges it from outside",
		tests:  []string{"tests/everything/aging", "internal/testing/clockshift", "internal/testing/process", "internal/testing/released", "internal/format/position", "internal/format/resp", "client", "client/coord", "service", "api/ringd/v1", grpc, protobuf},
	},
	{
		folder: "tests/everything/aging",
		why:    "aging writes a history into the files of stopped members, and judges nothing",
		within: []string{"replica/causal", "cluster/state", "cluster/datadir", "replica", "ring", "storage", "storage/pebblestore"},
	},
	{
		folder: "tests/everything/shop",
		why:    "shop is the program under test in tests/everything: it is judged, and judges nothing",
		within: []string{".", "service", "daemon"},
	},
	{
		folder: "jepsen/internal/liveness",
		why:    "the rules of liveness know the manual, and nothing of the code that they judge",
	},
	{
		folder:  "jepsen/onewriter",
		why:     "onewriter uses ringd through its public interfaces only, and judges it from outside",
		within:  []string{"jepsen/onewriter/...", "jepsen/internal/cluster", "internal/testing/faultfs", "internal/testing/process", "jepsen/internal/hosts", "jepsen/internal/liveness", "jepsen/internal/slowlink", "client", "api/ringd/v1"},
		outside: []string{grpc, protobuf},
		tests:   []string{"devcluster"},
	},
	{
		folder: "jepsen/onewriter/damage",
		why:    "damage breaks a stopped member's store, and judges nothing",
		within: []string{"storage", "storage/pebblestore"},
	},
	{
		folder: "jepsen/onewriter/ledger",
		why:    "the ledger knows the manual, and nothing of the code that it judges",
	},
	{
		folder: "jepsen/onewriter/model",
		why:    "the model knows the manual, and nothing of the code that it judges",
	},
	{
		folder: "jepsen/servicemember",
		why:    "servicemember is the program under test in the runs with services: it is judged, and judges nothing",
		within: []string{".", "service", "client", "daemon"},
	},
	{
		folder:  "tests/...",
		why:     "tests has only tests of whole clusters",
		within:  []string{all},
		outside: []string{all},
	},
}
