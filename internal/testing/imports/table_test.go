package imports

import "slices"

// A row says what the packages of one folder may import. Their tests may also import testOutside and testWithin.
type row struct {
	// folder is a path from the module's root. With "/..." at its end, it includes the subfolders. If several rows match
	// a folder, the row with the longest path counts.
	folder string
	// why is the reason for the rule.
	why string
	// within are the allowed folders of this module, in the same form as folder, or all.
	within []string
	// outside are the allowed import paths of other modules, including their subpackages, or all.
	outside []string
	// std are the packages of the standard library that are banned.
	std []ban
	// tests are further folders, and paths of other modules, that its tests may import.
	tests []string
	// clock says that the folder must read the time from internal/base/clock, not from time.Now.
	clock bool
	// pure says that the folder must have no go or select statement, and none of bannedUses.
	pure bool
}

// all, in row.within or row.outside, bans nothing.
const all = "..."

// Import paths of other modules, named by what they are for here.
const (
	argon2      = "golang.org/x/crypto/argon2"
	btree       = "github.com/google/btree"
	cobra       = "github.com/spf13/cobra"
	consistent  = "github.com/buraksezer/consistent"
	datadriven  = "github.com/cockroachdb/datadriven"
	gjson       = "github.com/tidwall/gjson"
	goFuse      = "github.com/hanwen/go-fuse/v2"
	gopherLua   = "github.com/yuin/gopher-lua"
	goPretty    = "github.com/jedib0t/go-pretty/v6"
	grpc        = "google.golang.org/grpc"
	hyperloglog = "github.com/axiomhq/hyperloglog"
	hclog       = "github.com/hashicorp/go-hclog" // the logger in raft's configuration
	hdr         = "github.com/HdrHistogram/hdrhistogram-go"
	lru         = "github.com/hashicorp/golang-lru/v2"
	memlimit    = "github.com/KimMachineGun/automemlimit/memlimit"
	memberlist  = "github.com/hashicorp/memberlist"
	mpb         = "github.com/vbauerster/mpb/v8"
	otel        = "go.opentelemetry.io/otel"
	otlp        = "go.opentelemetry.io/proto/otlp"
	prometheus  = "github.com/prometheus"
	pebble      = "github.com/cockroachdb/pebble/v2"
	pflag       = "github.com/spf13/pflag"
	porcupine   = "github.com/anishathalye/porcupine"
	protobuf    = "google.golang.org/protobuf"
	raft        = "github.com/hashicorp/raft"
	raftBolt    = "github.com/hashicorp/raft-boltdb/v2"
	term        = "golang.org/x/term"
	uuid        = "github.com/google/uuid"
	xnet        = "golang.org/x/net"
	xsync       = "golang.org/x/sync"
	xrate       = "golang.org/x/time/rate"
	xsys        = "golang.org/x/sys"
	xtext       = "golang.org/x/text"
	xxhash      = "github.com/cespare/xxhash/v2"
	yaml        = "go.yaml.in/yaml/v3"
	zstd        = "github.com/klauspost/compress/zstd"
)

// Other modules that tests may import besides what their row allows.
var testOutside = []string{"go.uber.org/goleak", "pgregory.net/rapid"}

// Folders that tests may import besides what their row allows, if it isn't pure.
var testWithin = []string{"internal/testing/leaktest", "internal/member", "internal/testing/proctest"}

var table = []row{
	{
		folder: "ring/...", pure: true, std: pureBans,
		why:     "ring is pure values that every other package builds on: partitions, slots, placement, preference lists",
		within:  []string{"ring/..."},
		outside: []string{consistent, xxhash},
	},
	{
		folder: "causal/...", pure: true, std: pureBans,
		why:     "causal is pure values that every other package builds on: dots, vectors, siblings, contexts",
		within:  []string{"causal/..."},
		outside: []string{xxhash},
	},
	{
		folder: "sortkey", pure: true, std: pureBans,
		why: "sortkey joins byte strings so that they sort, and the packages that store data build on it",
	},
	{
		folder: "crdt/...", pure: true, std: pureBans,
		why:     "crdt is data types as pure values over causality, and knows neither placement nor storage",
		within:  []string{"crdt/...", "causal/...", "sortkey"},
		outside: []string{hyperloglog},
	},
	{
		folder: "replica/...", pure: true, std: pureBans,
		why:    "replica is the messages between coordinators, vnodes and transfers as values; it does not know their senders",
		within: []string{"replica/...", "ring/...", "causal/...", "crdt/..."},
	},
	{
		folder:  "storage/...",
		why:     "storage is bytes in, bytes out: only its callers know what the bytes mean",
		within:  []string{"storage/...", "sortkey", "internal/base/gate", "internal/base/event"},
		outside: []string{pebble, btree, xsys},
	},
	{
		folder: "register", pure: true, std: pureBans,
		why:     "register decides how owners agree on a strict key: vnode stores what it decides, and the model explores it",
		within:  []string{"ring", "causal", "replica"},
		outside: []string{xxhash},
	},
	{
		folder: "vnode", pure: true, std: pureBans,
		why:     "vnode is a step machine that the simulator steps too: the world comes in as arguments, and it knows neither quorums nor peers",
		within:  []string{"ring/...", "causal/...", "crdt/...", "replica/...", "register", "sortkey", "storage", "vnode/batch", "vnode/cache", "vnode/internal/versions", "internal/format/term"},
		outside: []string{xxhash},
		tests:   []string{"storage/simstore"},
	},
	{
		folder: "vnode/batch", pure: true, std: pureBans,
		why:    "batch collects writes and holds answers back: it does not know what the bytes or the answers mean",
		within: []string{"storage"},
		tests:  []string{"storage/simstore"},
	},
	{
		folder: "vnode/cache", pure: true, std: pureBans,
		why:     "cache keeps records in memory as bytes: what they mean is the business of vnodes",
		within:  []string{"storage"},
		outside: []string{xxhash},
		tests:   []string{"storage/simstore"},
	},
	{
		folder: "vnode/internal/versions", pure: true, std: pureBans,
		why:     "the tables of versions follow from records and batches alone, so that no decision of a vnode can leave them behind",
		within:  []string{"causal", "storage"},
		outside: []string{xxhash},
		tests:   []string{"storage/simstore"},
	},
	{
		folder: "vnode/executor", std: driverBans, clock: true,
		why:    "the executor's driver runs vnode's step machine on goroutines over a storage engine, and nothing else",
		within: []string{"vnode", "vnode/batch", "vnode/cache", "ring/...", "causal/...", "crdt/...", "replica/...", "storage", "internal/base/clock"},
		tests:  []string{"storage/simstore", "storage/pebblestore", pebble},
	},
	{
		folder: "quorum", pure: true, std: pureBans,
		why:     "quorum is the step machines of one request: it takes owners and limits from the agreed state, and reaches vnodes by messages only, local ones too",
		within:  []string{"ring/...", "causal/...", "crdt/...", "replica/...", "register", "cluster/state"},
		outside: []string{xxhash},
		tests:   []string{datadriven},
	},
	{
		folder: "internal/ordered", pure: true, std: pureBans,
		why:    "ordered merges the partitions' pages, for members and for the simulation",
		within: []string{"ring", "causal", "crdt", "replica", "quorum", "internal/format/term"},
	},
	{
		folder: "internal/format/term", pure: true, std: pureBans,
		why:     "term derives the entries of indexes from values, in the same way for vnodes and for queries",
		within:  []string{"causal", "replica", "sortkey"},
		outside: []string{gjson},
	},
	{
		folder: "handoff", pure: true, std: pureBans,
		why:    "handoff decides what moves and when, as a step machine: plans and messages are values",
		within: []string{"ring/...", "causal/...", "crdt/...", "replica/...", "register"},
		tests:  []string{"vnode", "storage", "storage/simstore", "quorum"},
	},
	{
		folder: "cluster/state", pure: true, std: pureBans,
		why:    "state is what the members agree on, and how commands change it: raft, gossip and the disk belong to package cluster, and the simulation applies the same commands",
		within: []string{"ring/...", "crdt", "replica", "cluster/account"},
	},
	{
		folder: "cluster/account", pure: true, std: pureBans,
		why:    "account decides what a user may do, and every member must come to the same decision",
		within: []string{"replica"},
	},
	{
		folder: "internal/access/guard", clock: true,
		why:     "guard decides about the requests of every front end, so it knows none of their messages",
		within:  []string{"cluster/account", "replica", "internal/access/audit", "internal/access/password", "internal/base/clock"},
		outside: []string{xrate},
	},
	{
		folder: "internal/access/password", clock: true,
		why:     "password compares passwords with hashes, and knows neither users nor protocols",
		within:  []string{"cluster/account", "replica", "internal/base/clock"},
		outside: []string{argon2, lru, xrate},
	},
	{
		folder: "internal/access/audit", clock: true,
		why:    "audit writes the events that it is given: it can't reach stored values or passwords",
		within: []string{"internal/base/clock", "internal/base/event"},
	},
	{
		folder: "handoff/upkeep", pure: true, std: pureBans,
		why:    "upkeep decides what a member does beside its requests: the simulator steps the very machine that members run",
		within: []string{"ring/...", "causal/...", "crdt/...", "replica/...", "handoff", "vnode", "cluster/state"},
	},
	{
		folder: "cluster", clock: true,
		why:     "cluster agrees on members, ring and bucket types; it knows neither the data nor the client's protocol, and its transport is handed to it",
		within:  []string{"cluster/gossipwire", "cluster/state", "cluster/account", "ring/...", "replica", "internal/base/clock", "internal/base/event"},
		outside: []string{memberlist, raft, raftBolt, hclog, uuid},
	},
	{
		folder:  "cluster/gossipwire",
		why:     "gossipwire encrypts and checks the messages of memberlist, and does not know where its keys come from",
		outside: []string{memberlist},
	},
	{
		folder: "api/...", clock: true,
		why: "the services in api translate between the wire and the packages below, and nothing more",
		within: []string{
			"api/...", "ring/...", "causal/...", "crdt/...", "replica/...", "register", "storage/...",
			"vnode/...", "cluster/...", "quorum/...", "handoff/...", "internal/access/admission", "internal/base/clock", "internal/base/version",
			"internal/access/audit", "internal/access/guard", "internal/access/password", "internal/base/bytesize", "internal/base/duration", "internal/feed", "internal/request",
			"internal/format/pipewire",
		},
		outside: []string{grpc, protobuf},
		tests:   []string{"client"},
	},
	{
		folder: "internal/request", clock: true,
		why: "request carries out the requests of every front end, and so knows neither gRPC nor the member's wiring",
		within: []string{
			"api/ringd/v1", "ring", "causal", "crdt", "replica", "register", "quorum", "cluster/state", "cluster/account",
			"internal/access/admission", "internal/access/audit", "internal/access/guard", "internal/feed", "internal/format/lockrecord", "internal/ordered", "internal/format/term", "internal/topic",
			"internal/redis/command", "internal/redis/group", "internal/format/resp", "internal/redis/store",
			"internal/base/clock", "internal/base/gate", "internal/base/workers",
		},
		outside: []string{protobuf, xxhash},
		tests:   []string{"handoff", "storage/simstore", "vnode"},
	},
	{
		folder: "internal/testing/redistest",
		why:    "redistest talks to a port, and knows nothing of what is behind it",
		within: []string{"internal/format/resp"},
	},
	{
		folder: "internal/front/...", clock: true,
		why: "a front end only translates: without quorum, causal and the member, it has no way to the data but a session of request, which checks grants",
		within: []string{
			"internal/front/...", "internal/request", "api/ringd/v1", "replica", "internal/access/guard", "internal/access/origin",
			"internal/base/bytesize", "internal/base/clock", "internal/base/duration", "internal/base/gate", "internal/format/position",
			"internal/base/glob", "internal/base/workers", "internal/redis/command", "internal/format/resp",
		},
		outside: []string{protobuf},
		tests:   []string{".", "client", "client/coord", "devcluster", "service", "internal/testing/redistest"},
	},
	{
		folder:  "api/ringd/v1",
		why:     "generated code, which clients import: it brings nothing of the server with it",
		outside: []string{grpc, protobuf},
	},
	{
		folder:  "internal/format/pipewire",
		why:     "pipewire is the encoding of a pipeline's frames, for clients and members alike",
		within:  []string{"api/ringd/v1"},
		outside: []string{grpc, protobuf},
	},
	{
		folder: "internal/format/resp", pure: true, std: pureBans,
		why: "resp is the wire format of Redis, for members and ringctl alike",
	},
	{
		folder: "internal/redis/value", pure: true, std: pureBans,
		why: "value is what a Redis key holds, and knows no commands",
	},
	{
		folder: "internal/redis/command", pure: true, std: pureBans,
		why:    "a command is a function of keys, arguments, a time and a seed, so that it can be executed again",
		within: []string{"internal/format/resp", "internal/redis/value", "internal/base/glob"},
	},
	{
		folder: "internal/redis/script/...", std: driverBans,
		why:     "a script reaches nothing but the commands of its execution",
		within:  []string{"internal/redis/script/...", "internal/redis/command", "internal/format/resp"},
		outside: []string{gopherLua},
	},
	{
		folder: "internal/redis/group", pure: true, std: pureBans,
		why:     "group decides about receipts and locks: runners store what it decides, and the model explores it",
		within:  []string{"internal/redis/command", "internal/format/resp", "internal/redis/value", "replica"},
		outside: []string{xxhash},
	},
	{
		folder: "internal/redis/store", std: driverBans, clock: true,
		why: "store drives groups over the strict keys of the member that it is given, and knows neither connections nor grants",
		within: []string{
			"internal/redis/command", "internal/redis/group", "internal/format/resp", "internal/redis/script",
			"causal", "replica", "register", "ring", "quorum", "cluster/state",
			"internal/base/clock", "internal/base/gate", "internal/base/workers",
		},
	},
	{
		folder: "internal/redis/differential",
		why:    "differential has only tests, which compare replies",
		tests:  []string{".", "devcluster", "internal/redis/command", "internal/format/resp", "internal/redis/script", "internal/testing/redistest"},
	},
	{
		folder: "internal/format/lockrecord", pure: true, std: pureBans,
		why: "lockrecord is the format of a lock, for clients and members alike",
	},
	{
		folder:  "client/...",
		why:     "the client is imported by programs other than members: it brings nothing of the server with it",
		within:  []string{"client/...", "api/ringd/v1", "internal/access/certs", "internal/base/clock", "internal/base/gate", "internal/base/rawsock", "internal/format/pipewire", "internal/format/position", "internal/base/textfile", "internal/base/workers", "internal/format/lockrecord", "ring/...", "causal/..."},
		outside: []string{grpc, protobuf, xsys, otel + "/trace", otel + "/attribute", otel + "/codes"},
	},
	{
		folder:  "cmd/ringd/...",
		why:     "ringd wires everything together",
		within:  []string{all},
		outside: []string{all},
	},
	{
		folder:  "cmd/ringctl/...",
		why:     "ringctl is a client that prints: it gets all its information from a member",
		within:  []string{"cmd/ringctl/...", "client/...", "api/ringd/v1", "internal/base/bytesize", "internal/access/certs", "internal/base/duration", "internal/base/homedir", "internal/load/...", "internal/format/resp", "internal/format/linkstatus", "internal/base/textfile", "internal/base/version"},
		outside: []string{grpc, protobuf, cobra, pflag, goPretty, mpb, term, xsys, xtext, yaml},
		tests:   []string{".", "devcluster", "internal/testing/redistest", "service"},
	},
	{
		folder: "jepsen/...",
		why:    "jepsen judges ringd from outside: it must not share the code that it judges",
		within: []string{"jepsen/...", "client/...", "api/ringd/v1", "internal/testing/plants", "internal/testing/process"},
		// These libraries reach members and hosts, or check histories.
		outside: []string{grpc, protobuf, cobra, pflag, goFuse, porcupine, xsys},
	},
	{
		folder: ".",
		why:    "package ringd is the public face of a member, and decides nothing itself",
		within: []string{"client", "cluster", "cluster/state", "internal/entity", "internal/member"},
		tests:  []string{"service", "devcluster", "api/ringd/v1", prometheus, grpc, protobuf, otel, otlp},
	},
	{
		folder: "service",
		why:    "service gives Go's types to what internal/entity runs",
		within: []string{"client", "internal/entity"},
		tests:  []string{".", "devcluster", "api/ringd/v1", prometheus, grpc, protobuf, otel, otlp},
	},
	{
		folder:  "daemon",
		why:     "daemon is the command line around package ringd",
		within:  []string{".", "internal/base/bytesize", "internal/base/duration", "internal/base/homedir", "internal/base/memory", "internal/base/textfile", "internal/base/version"},
		outside: []string{cobra, pflag, yaml},
	},
	{
		folder: "devcluster",
		why:    "devcluster starts members as any program does",
		within: []string{".", "api/ringd/v1", "internal/base/memory"},
		tests:  []string{"client", "service"},
	},
	{
		folder:  "examples/...",
		why:     "an example uses only what other programs can import",
		within:  []string{".", "examples/...", "client/...", "service", "devcluster", "api/ringd/v1"},
		outside: []string{protobuf, xnet},
	},
	{
		folder: "internal/entity", clock: true,
		why: "entities reach their states through the client, like any program, and so need no protocol of their own",
		within: []string{
			"client", "api/ringd/v1", "causal", "crdt", "replica", "ring", "cluster/state",
			"internal/base/clock", "internal/base/event", "internal/base/gate", "internal/base/workers", "internal/monitor/metrics", "internal/monitor/tracing", "internal/topic",
		},
		outside: []string{xxhash, xsync},
		tests:   []string{"internal/monitor/alarm", "internal/monitor/reading", grpc, protobuf},
	},
	{
		folder: "internal/format/linkstatus",
		why:    "linkstatus is shared by ringctl and the monitor: it brings nothing of the server with it",
		within: []string{"api/ringd/v1"},
	},
	{
		folder:  "internal/format/position",
		why:     "position is shared by the client and the HTTP API: it brings nothing of the server with it",
		within:  []string{"api/ringd/v1", "ring"},
		outside: []string{protobuf},
	},
	{
		folder: "internal/site/mirror", clock: true,
		why: "mirror copies strict keys over a line that it is handed, and knows neither connections nor grants",
		within: []string{
			"internal/site/mirror/mirrorpb", "internal/site/pass", "internal/feed", "internal/base/clock",
			"causal", "register", "replica", "ring", "quorum", "cluster/state",
		},
		outside: []string{protobuf, xxhash, xsync},
		tests:   []string{"api/ringd/v1", "client"},
	},
	{
		folder:  "internal/site/mirror/mirrorpb",
		why:     "mirrorpb is generated",
		outside: []string{protobuf},
	},
	{
		folder: "internal/site", clock: true,
		why: "site connects clusters, and leaves to pass and mirror what they say to each other",
		within: []string{
			"internal/site/...", "api/ringd/v1", "ring", "replica", "cluster/state", "cluster/account",
			"internal/access/certs", "internal/access/guard", "internal/base/clock", "internal/feed", "internal/peer", "internal/request",
		},
		outside: []string{grpc, protobuf, xsync, xxhash},
		tests:   []string{".", "client", "devcluster", "service"},
	},
	{
		folder: "internal/site/home", pure: true, std: pureBans,
		why:    "home decides which site is the home of a type, and the simulation drives it",
		within: []string{"replica", "cluster/state"},
	},
	{
		folder:  "internal/site/pipe",
		why:     "pipe carries bytes, and does not know what they mean",
		outside: []string{zstd},
	},
	{
		folder: "internal/site/pass", pure: true, std: pureBans,
		why:     "pass decides what one site sends to another, and the simulation drives it",
		within:  []string{"causal", "replica", "ring"},
		outside: []string{xxhash},
		tests:   []string{"crdt", "vnode", "storage", "storage/simstore"},
	},
	{
		folder: "internal/feed/wake", pure: true, std: pureBans,
		why:     "wake decides when readers ask for changes, and the simulation drives it",
		within:  []string{"replica", "ring"},
		outside: []string{xxhash},
	},
	{
		folder: "internal/feed", clock: true,
		why:     "feed drives the requests of a reader, and knows neither gRPC nor the owners' logs",
		within:  []string{"internal/feed/wake", "causal", "replica", "ring", "quorum", "cluster/state", "internal/base/clock"},
		outside: []string{xxhash, xsync},
		tests:   []string{".", "client", "devcluster", "api", "api/ringd/v1", "internal/access/admission", grpc, protobuf},
	},
	{
		folder: "internal/topic", clock: true,
		why:    "topic routes messages over links that it is handed, and knows neither grants, connections nor stored data",
		within: []string{"replica", "ring", "internal/base/clock", "internal/base/glob", "internal/base/event", "internal/peer/peerpb"},
	},
	{
		folder: "jepsen/servicemember",
		why:    "servicemember is the program under test in the runs with services: it is judged, and judges nothing",
		within: []string{".", "service", "client", "daemon"},
	},
	{
		folder:  "jepsen/onewriter",
		why:     "onewriter uses ringd through its public interfaces only, and judges it from outside",
		within:  []string{"jepsen/onewriter/...", "jepsen/internal/cluster", "jepsen/internal/hosts", "client", "api/ringd/v1"},
		outside: []string{grpc, protobuf},
		tests:   []string{"devcluster"},
	},
	{
		folder: "jepsen/onewriter/model",
		why:    "the model knows the manual, and nothing of the code that it judges",
	},
	{
		folder: "jepsen/onewriter/ledger",
		why:    "the ledger knows the manual, and nothing of the code that it judges",
	},
	{
		folder: "jepsen/onewriter/damage",
		why:    "damage breaks a stopped member's store, and judges nothing",
		within: []string{"storage", "storage/pebblestore"},
	},
	{
		folder: "jepsen/everything",
		why:    "everything uses ringd as programs do, and judges it from outside",
		tests:  []string{"jepsen/internal/clockshift", "client", "client/coord", "service", "api/ringd/v1", grpc, protobuf},
	},
	{
		folder: "jepsen/everything/shop",
		why:    "shop is the program under test in jepsen/everything: it is judged, and judges nothing",
		within: []string{"service", "daemon"},
	},
	{
		folder: "internal/member/...", clock: true,
		why:     "member wires one member, for ringd and for tests",
		within:  []string{all},
		outside: []string{all},
	},
	{
		folder: "internal/base/event", clock: true,
		why:    "every part of a member reports events, and so do packages that clients import: it must bring in nothing else",
		within: []string{"internal/base/clock"},
	},
	{
		folder: "internal/monitor/...", clock: true,
		why: "the monitor reads what the parts of a member tell about themselves, and none of them knows the monitor",
		within: []string{
			"internal/monitor/...", "api/...", "cluster", "cluster/state", "handoff/...", "replica", "ring", "storage/pebblestore",
			"vnode/executor", "internal/access/admission", "internal/base/clock", "internal/base/event", "internal/feed", "internal/feed/wake", "internal/peer", "internal/format/linkstatus", "internal/topic", "internal/base/version",
		},
		outside: []string{grpc, protobuf, otel, prometheus, xxhash},
		tests:   []string{"internal/access/origin"},
	},
	{
		folder: "internal/peer/...", clock: true,
		why:     "peer carries messages between members and does not look into what they do to data",
		within:  []string{"internal/peer/...", "internal/access/certs", "ring/...", "causal/...", "crdt/...", "replica/...", "internal/base/clock", "internal/base/rawsock", "internal/base/event"},
		outside: []string{grpc, protobuf},
	},
	{
		folder:  "internal/peer/peerpb",
		why:     "generated code: only what generated code needs",
		outside: []string{grpc, protobuf},
	},
	{
		folder: "internal/testing/sim/...", pure: true, std: pureBans,
		why: "the simulator steps the machines in one thread, so that a seed gives the same history every time",
		within: []string{
			"internal/testing/sim/...", "internal/feed/wake", "internal/site/pass", "ring/...", "causal/...", "crdt/...", "replica/...",
			"register", "vnode", "vnode/batch", "quorum", "handoff/...", "storage/...", "cluster/state", "internal/ordered", "internal/format/term",
			"internal/site/home", "internal/site/mirror/...",
			"internal/peer", // only its codec
		},
		outside: []string{xxhash, porcupine},
		tests:   []string{"internal/testing/plants"},
	},
	{
		folder: "internal/testing/sim/blocking", pure: true,
		std: slices.DeleteFunc(slices.Clone(pureBans), func(b ban) bool { return b.path == "context" }),
		why: "blocking runs mirrors as coroutines of the simulator: their calls take contexts, which only the simulator ends",
		within: []string{
			"internal/site/mirror/...", "internal/site/pass", "internal/feed", "internal/base/clock", "ring", "causal", "replica", "quorum", "cluster/state",
		},
	},
	{
		folder: "internal/testing/model/...", pure: true, std: pureBans,
		why:    "the models explore the product's pure decisions, and need neither a store nor a driver",
		within: []string{"causal", "handoff"},
		tests:  []string{"internal/testing/model/explore", "replica", "ring", "register", "vnode", "quorum", "cluster/state", "internal/redis/command", "internal/redis/group"},
	},
	{
		folder: "internal/access/admission", pure: true, std: pureBans,
		why:     "admission is a step machine that is judged by simulated load: its driver has the clock, the lock and the measurements",
		outside: []string{xrate},
	},
	{
		folder: "internal/access/origin",
		why:    "origin decides from an HTTP request alone, for the web page and the HTTP API alike",
		within: []string{"replica"},
	},
	{
		folder: "internal/access/connlimit", clock: true,
		why:    "connlimit bounds the connections of any listener, and does not know what is said over them",
		within: []string{"internal/base/clock"},
	},
	{
		folder: "internal/access/certs",
		why:    "certs makes and checks certificates for members and clients alike: it brings nothing of the server with it",
		within: []string{"internal/base/textfile", "internal/base/event"},
	},
	{
		folder:  "internal/access/tlsport",
		why:     "tlsport carries out handshakes, and does not know what is said afterwards",
		within:  []string{"internal/access/certs", "internal/base/rawsock", "internal/base/event"},
		outside: []string{grpc},
	},
	{
		folder: "internal/base/clock",
		why:    "clock is where a member reads the time: importing it must bring in nothing else",
	},
	{
		folder:  "internal/base/duration",
		why:     "duration reads what people type, for ringd, ringctl and the shared settings alike",
		outside: []string{pflag},
	},
	{
		folder: "internal/base/glob",
		why:    "glob matches bytes, for keys and topics alike",
	},
	{
		folder: "internal/base/homedir",
		why:    "homedir reads what people type, for ringd and ringctl alike",
	},
	{
		folder: "internal/base/bytesize",
		why:    "bytesize reads and writes numbers with units, for flags and settings alike",
	},
	{
		folder:  "internal/base/memory",
		why:     "memory divides a number of bytes: the parts that get them don't know of each other",
		within:  []string{"internal/base/bytesize"},
		outside: []string{memlimit},
	},
	{
		folder:  "internal/base/rawsock",
		why:     "rawsock makes the system calls of a socket, for members and clients alike, and does not know what the bytes mean",
		outside: []string{grpc, xsys},
	},
	{
		folder: "internal/base/workers",
		why:    "workers keeps goroutines, for members and clients alike, and does not know what their jobs do",
	},
	{
		folder: "internal/base/gate",
		why:    "gate lets a resource wait for its users before it closes, and knows neither",
	},
	{
		folder:  "internal/load/...",
		why:     "load measures any store that is handed to it, ringd and others alike: it knows none of them",
		within:  []string{"internal/load/..."},
		outside: []string{hdr},
	},
	{
		folder: "internal/testing/process",
		why:    "process starts ringd and knows nothing of what it does",
	},
	{
		folder: "internal/base/textfile",
		why:    "textfile turns bytes into text, for members and tools alike: only its callers know what the text means",
	},
	{
		folder: "internal/base/version",
		why:    "version is one string, for members and tools alike",
	},
	{
		folder:  "internal/testing/proctest/...",
		why:     "proctest starts real ringd processes and speaks to them as any client does",
		within:  []string{"internal/testing/proctest/...", "internal/access/certs", "internal/testing/process", "client/...", "api/ringd/v1"},
		outside: []string{grpc, otlp},
	},
	{
		folder:  "internal/testing/leaktest",
		why:     "the tests of any package may use leaktest, so it can import none of them",
		outside: []string{"go.uber.org/goleak"},
	},
	{
		folder: "internal/testing/plants",
		why:    "plants are edits of source text: they must build without the packages that they break",
	},
	{
		folder: "internal/testing/imports",
		why:    "the import test reads source files; it must build when nothing else does",
	},
}
