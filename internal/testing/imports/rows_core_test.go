package imports

import "slices"

// coreRows are the rows of the layers from base to peer.
var coreRows = []row{
	{
		folder: "internal/base/bytesize",
		why:    "bytesize reads and writes numbers with units, for flags and settings alike",
	},
	{
		folder: "internal/base/clock",
		why:    "clock is where a member reads the time: importing it must bring in nothing else",
	},
	{
		folder: "internal/base/durable",
		why:    "members and ringctl both sync directories, so durable can import neither",
	},
	{
		folder:  "internal/base/duration",
		why:     "duration reads what people type, for ringd, ringctl and the shared settings alike",
		outside: []string{pflag},
	},
	{
		folder: "internal/base/event", clock: true,
		why:    "every part of a member reports events, and so do packages that clients import: it must bring in nothing else",
		within: []string{"internal/base/clock"},
	},
	{
		folder: "internal/base/gate",
		why:    "gate lets a resource wait for its users before it closes, and knows neither",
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
		folder:  "internal/base/memory",
		why:     "memory divides and counts bytes: the parts that get them don't know of each other",
		within:  []string{"internal/base/bytesize"},
		outside: []string{memlimit},
	},
	{
		folder: "internal/base/pause", clock: true,
		why:    "pause notices that the process has not run, and leaves it to the ports what follows from that",
		within: []string{"internal/base/clock"},
	},
	{
		folder:  "internal/base/rawsock",
		why:     "rawsock makes the system calls of a socket, for members and clients alike, and does not know what the bytes mean",
		outside: []string{grpc, xsys},
	},
	{
		folder: "internal/base/wrongport",
		why:    "wrongport answers HTTP clients for the ports of all other protocols",
	},
	{
		folder:  "internal/base/textfile",
		why:     "textfile turns bytes into text, for members and tools alike: only its callers know what the text means",
		outside: []string{xtext},
	},
	{
		folder: "internal/format/typo", pure: true, std: pureBans,
		why: "typo compares two names, for settings and indexes alike",
	},
	{
		folder: "internal/base/version",
		why:    "version is one string, for members and tools alike",
		tests:  []string{"internal/testing/released"},
	},
	{
		folder: "internal/base/schedule", clock: true,
		why:    "schedule wakes requests with one timer, and does not know what they wait for",
		within: []string{"internal/base/clock"},
	},
	{
		folder: "internal/base/waves",
		why:    "waves decides when requests begin, and does not know what they do",
	},
	{
		folder: "internal/base/workers",
		why:    "workers keeps goroutines, for members and clients alike, and does not know what their jobs do",
	},
	{
		folder:  "internal/base/yield",
		why:     "yield hands the processor over, and knows neither the background work nor the requests",
		outside: []string{xsys},
	},
	{
		folder: "ring/...", pure: true, std: pureBans,
		why:     "ring is pure values that every other package builds on: partitions, slots, placement, preference lists",
		within:  []string{"ring/..."},
		outside: []string{consistent, xxhash},
	},
	{
		folder: "replica/causal/...", pure: true, std: pureBans,
		why:     "causal is pure values that every other package builds on: dots, vectors, siblings, contexts",
		within:  []string{"replica/causal/..."},
		outside: []string{xxhash},
	},
	{
		folder: "internal/base/sortkey", pure: true, std: pureBans,
		why: "sortkey joins byte strings so that they sort, and the packages that store data build on it",
	},
	{
		folder: "replica/crdt/...", pure: true, std: pureBans,
		why:     "crdt is data types as pure values over causality, and knows neither placement nor storage",
		within:  []string{"replica/crdt/...", "replica/causal/...", "internal/base/sortkey"},
		outside: []string{hyperloglog, xxhash},
	},
	{
		folder: "replica", pure: true, std: pureBans,
		why:    "replica is the messages between coordinators, vnodes and transfers as values; it does not know their senders",
		within: []string{"replica", "ring/...", "replica/causal/...", "replica/crdt/..."},
	},
	{
		folder: "replica/clientseries", pure: true,
		// A Pool is shared, and names its series at random. register uses none.
		std:     slices.DeleteFunc(slices.Clone(pureBans), func(b ban) bool { return b.path == "sync" || b.path == "crypto/rand" }),
		why:     "clientseries makes the request ids of series for members and the client, and register recognises them",
		within:  []string{"replica/causal"},
		outside: []string{xxhash},
	},
	{
		folder: "replica/register", pure: true, std: pureBans,
		why:     "register decides how owners agree on a strict key: vnode stores what it decides, and the model explores it",
		within:  []string{"ring", "replica/causal", "replica", "replica/clientseries", "replica/txn"},
		outside: []string{xxhash},
	},
	{
		folder: "replica/joint", pure: true, std: pureBans,
		why:    "joint holds the rules of transactions in one phase, which quorum and vnode carry out",
		within: []string{"ring", "replica/causal", "replica", "replica/register"},
		tests:  []string{"replica/txn"},
	},
	{
		folder: "replica/txn", pure: true, std: pureBans,
		why:    "txn decides how transactions commit, for every kind of key: the model and the simulation run it",
		within: []string{"replica/causal", "replica"},
	},
	{
		folder:  "api/ringd/v1",
		why:     "generated code, which clients import: it brings nothing of the server with it",
		outside: []string{grpc, protobuf},
	},
	{
		folder: "internal/format/jsonscan",
		why:    "jsonscan reads the JSON of users, for members and ringctl alike",
	},
	{
		folder: "internal/format/mailbox", pure: true,
		why: "mailbox decides about the messages in an entity's record, for members, ringctl and the model alike",
	},
	{
		folder: "internal/format/linkstatus",
		why:    "linkstatus is shared by ringctl and the monitor: it brings nothing of the server with it",
		within: []string{"api/ringd/v1", "internal/format/knownerror"},
	},
	{
		folder: "internal/format/knownerror", pure: true, std: pureBans,
		why:   "knownerror is shared by the client and ringctl: it brings nothing of the server with it",
		tests: []string{"replica"},
	},
	{
		folder: "internal/format/memberheader", pure: true, std: pureBans,
		why: "memberheader is shared by the client and the members: it brings nothing of either with it",
	},
	{
		folder: "internal/format/jsonpatch", pure: true, std: pureBans,
		why:     "jsonpatch edits JSON, for the member that checks a patch and the vnode that applies it",
		outside: []string{gjson},
	},
	{
		folder: "internal/format/callresult", pure: true, std: pureBans,
		why: "callresult names the keys of results, for entities, receipts and quotas alike",
	},
	{
		folder: "internal/format/lockrecord", pure: true, std: pureBans,
		why: "lockrecord is the format and the rules of a lock, for clients and members alike",
	},
	{
		folder: "internal/format/mergepatch", pure: true, std: pureBans,
		why:     "mergepatch edits JSON, for the member that checks a patch and the vnode that applies it",
		outside: []string{gjson},
	},
	{
		folder: "internal/format/redisdb", pure: true, std: pureBans,
		why:     "redisdb names Redis' databases and keysets, for members and ringctl alike",
		outside: []string{xxhash},
	},
	{
		folder: "internal/format/counts", pure: true, std: pureBans,
		why:    "counts translates quorums, for members and ringctl alike",
		within: []string{"api/ringd/v1", "replica"},
	},
	{
		folder: "internal/format/pageorder", pure: true, std: pureBans,
		why:     "pageorder is the order of names in pages, for members and for the import of ringctl",
		outside: []string{xxhash},
	},
	{
		folder: "internal/format/listcursor", pure: true, std: pureBans,
		why: "listcursor is the encoding of a listing's cursor, for members and ringctl alike",
	},
	{
		folder:  "internal/format/pipewire",
		why:     "pipewire is the encoding of a pipeline's frames, for clients and members alike",
		within:  []string{"api/ringd/v1"},
		outside: []string{grpc, protobuf},
	},
	{
		folder:  "internal/format/position",
		why:     "position is shared by the client and the HTTP API: it brings nothing of the server with it",
		within:  []string{"api/ringd/v1", "ring"},
		outside: []string{protobuf},
	},
	{
		folder: "internal/format/redisrecord", pure: true, std: pureBans,
		why:     "redisrecord says how a backup has Redis' keys, for members and ringctl alike",
		within:  []string{"api/ringd/v1"},
		outside: []string{protobuf},
	},
	{
		folder: "internal/format/resp", pure: true, std: pureBans,
		why: "resp is the wire format of Redis, for members and ringctl alike",
	},
	{
		folder: "internal/format/scanpage", pure: true, std: pureBans,
		why:    "scanpage divides scans and merges their pages, in the same way for coordinators and for vnodes",
		within: []string{"replica", "ring"},
	},
	{
		folder: "internal/format/term", pure: true, std: pureBans,
		why:     "term derives the entries of indexes from values, in the same way for vnodes and for queries",
		within:  []string{"replica/causal", "replica", "internal/base/sortkey", "internal/format/typo"},
		outside: []string{gjson},
	},
	{
		folder:  "storage/...",
		why:     "storage is bytes in, bytes out: only its callers know what the bytes mean",
		within:  []string{"storage/...", "internal/base/sortkey", "internal/base/gate", "internal/base/event"},
		outside: []string{pebble, btree, xsys},
		tests:   []string{"internal/testing/remains", "internal/testing/process"}, // the last for the CPU time of benchmarks
	},
	{
		folder: "cluster", clock: true,
		why:     "cluster agrees on members, ring and bucket types; it knows neither the data nor the client's protocol, and its transport is handed to it",
		within:  []string{"cluster/gossip", "cluster/raftlog", "cluster/state", "cluster/account", "ring/...", "replica", "cluster/datadir", "internal/base/clock", "internal/base/event", "internal/base/version"},
		outside: []string{memberlist, raft},
		tests:   []string{raftBolt}, // tests write logs as earlier releases did
	},
	{
		folder: "cluster/raftlog", clock: true,
		why:     "raftlog runs raft on the member's files, and is handed the state machine, the connections and who is up",
		within:  []string{"cluster/raftlog/internal/boltfile", "cluster/internal/liblog", "cluster/datadir", "cluster/state", "ring", "internal/base/clock", "internal/base/durable", "internal/base/event"},
		outside: []string{raft, raftBolt, bbolt, hclog},
		tests:   []string{"replica"},
	},
	{
		folder: "cluster/raftlog/internal/boltfile",
		why:    "boltfile checks bytes that bbolt can't be trusted with, so it does without bbolt",
	},
	{
		folder:  "cluster/datadir",
		why:     "datadir reads and writes a member's files, and knows nothing of raft, gossip or other members' calls",
		within:  []string{"cluster/state", "replica", "ring", "internal/base/durable"},
		outside: []string{flock},
	},
	{
		folder: "cluster/account", pure: true, std: pureBans,
		why:    "account decides what a user may do, and every member must come to the same decision",
		within: []string{"replica"},
	},
	{
		folder: "cluster/gossip", clock: true,
		why:     "gossip tells which members are up, and knows nothing of raft or of the calls between members",
		within:  []string{"cluster/gossip/internal/gossipwire", "cluster/internal/liblog", "cluster/datadir", "cluster/state", "ring", "internal/base/clock", "internal/base/event"},
		outside: []string{memberlist},
	},
	{
		folder:  "cluster/internal/liblog",
		why:     "liblog only turns the log lines of two libraries into events",
		within:  []string{"internal/base/event"},
		outside: []string{hclog},
	},
	{
		folder:  "cluster/gossip/internal/gossipwire",
		why:     "gossipwire encrypts and checks the messages of memberlist, and does not know where its keys come from",
		within:  []string{"internal/base/wrongport"},
		outside: []string{memberlist},
	},
	{
		folder: "cluster/state", pure: true, std: pureBans,
		why:    "state is what the members agree on, and how commands change it: raft, gossip and the disk belong to package cluster, and the simulation applies the same commands",
		within: []string{"ring/...", "replica/crdt", "replica", "cluster/account"},
	},
	{
		folder: "vnode", pure: true, std: pureBans,
		why: "vnode is a step machine that the simulator steps too: the world comes in as arguments, and it knows neither quorums nor peers",
		within: []string{
			"vnode/internal/readset", "vnode/internal/scan", "ring/...", "replica/causal/...", "replica/crdt/...", "replica", "replica/joint", "replica/register", "storage", "vnode/batch", "vnode/cache",
			"vnode/internal/view", "vnode/internal/records", "vnode/internal/history", "vnode/internal/indexes", "vnode/internal/changelog",
			"vnode/internal/hints", "vnode/internal/keylog", "vnode/internal/tree", "vnode/internal/versions", "internal/format/jsonpatch", "internal/format/mergepatch", "internal/format/term",
			"vnode/internal/memberindex", "vnode/internal/unsettled", "vnode/internal/counters",
		},
		outside: []string{xxhash},
		tests:   []string{"internal/testing/vnodetest", "vnode/executor", "storage/pebblestore", pebble, "storage/simstore"},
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
		within:  []string{"vnode/internal/readset", "storage"},
		outside: []string{xxhash},
		tests:   []string{"storage/simstore"},
	},
	{
		folder: "vnode/executor", std: driverBans, clock: true,
		why:     "the executor's driver runs vnode's step machine on goroutines over a storage engine, and nothing else",
		within:  []string{"vnode", "vnode/batch", "vnode/cache", "ring/...", "replica/causal/...", "replica/crdt/...", "replica", "storage", "internal/base/clock"},
		tests:   []string{"storage/simstore", "storage/pebblestore", pebble},
		outside: []string{"golang.org/x/sync"},
	},
	{
		folder: "vnode/internal/view", pure: true, std: pureBans,
		why:    "the view is the agreed state and the time as plain values: it reads no record",
		within: []string{"ring", "replica/causal", "replica/crdt", "replica", "internal/base/sortkey"},
		tests:  []string{"vnode/internal/parttest"},
	},
	{
		folder: "vnode/internal/readset", pure: true, std: pureBans,
		why:    "a read set copies bytes of the engine: it does not know what they mean, or who waits for them",
		within: []string{"storage"},
		tests:  []string{"storage/simstore"},
	},
	{
		folder: "vnode/internal/records", pure: true, std: pureBans,
		why:    "records reads and writes one partition: it knows nothing that is derived from objects",
		within: []string{"vnode/internal/readset", "ring", "replica/causal", "replica", "storage", "vnode/batch"},
		tests:  []string{"vnode/internal/parttest"},
	},
	{
		folder: "vnode/internal/history", pure: true, std: pureBans,
		why:    "the history is below the other parts of a vnode: it returns a loss instead of telling them",
		within: []string{"ring", "replica/causal", "replica", "vnode/internal/records", "vnode/internal/view"},
		tests:  []string{"vnode/internal/parttest"},
	},
	{
		folder: "vnode/internal/memberindex", pure: true, std: pureBans,
		why:    "the member-wide indexes are read and swept outside the executors, so they know no vnode",
		within: []string{"replica/causal", "replica", "ring", "internal/base/sortkey", "storage", "vnode/internal/records"},
		tests:  []string{"storage/simstore"},
	},
	{
		folder: "vnode/internal/scan", pure: true, std: pureBans,
		why: "scan reads pages of records, and knows neither slots nor the executor",
		within: []string{
			"replica/causal", "replica/crdt", "replica", "ring", "storage", "internal/format/scanpage", "internal/format/term",
			"vnode/internal/indexes", "vnode/internal/memberindex", "vnode/internal/records", "vnode/internal/view",
		},
		outside: []string{xxhash},
	},
	{
		folder: "vnode/internal/indexes", pure: true, std: pureBans,
		why:    "secondary indexes follow from objects and bucket types alone",
		within: []string{"replica/causal", "replica", "internal/base/sortkey", "storage", "internal/format/term", "vnode/internal/memberindex", "vnode/internal/records", "vnode/internal/view"},
		tests:  []string{"vnode/internal/parttest"},
	},
	{
		folder: "vnode/internal/changelog", pure: true, std: pureBans,
		why:    "change logs take their dots from the history, and know no other part of a vnode",
		within: []string{"replica/causal", "replica", "internal/base/sortkey", "storage", "vnode/internal/records", "vnode/internal/view", "vnode/internal/history"},
		tests:  []string{"vnode/internal/parttest"},
	},
	{
		folder: "vnode/internal/hints", pure: true, std: pureBans,
		why:    "hints lie apart from a vnode's objects, and of its other parts they know only the history",
		within: []string{"ring", "replica/causal", "replica", "storage", "vnode/internal/records", "vnode/internal/view", "vnode/internal/history"},
		tests:  []string{"vnode/internal/parttest"},
	},
	{
		folder: "vnode/internal/counters", pure: true, std: pureBans,
		why:    "counters only reads and computes: the vnode stores the sums",
		within: []string{"replica/causal", "replica/crdt", "replica", "storage", "vnode/internal/records", "vnode/internal/view", "vnode/internal/history"},
	},
	{
		folder: "vnode/internal/unsettled", pure: true, std: pureBans,
		why:     "unsettled lists the keys of unfinished transactions, and knows no other part of a vnode",
		within:  []string{"ring", "replica/causal", "replica/register", "replica", "storage", "vnode/internal/records", "vnode/internal/view"},
		outside: []string{xxhash},
	},
	{
		folder: "vnode/internal/keylog", pure: true, std: pureBans,
		why:    "the key log only stores entries: the hash trees decide what they mean, and how many are kept",
		within: []string{"ring", "replica", "storage", "vnode/batch", "vnode/internal/records"},
	},
	{
		folder: "vnode/internal/tree", pure: true, std: pureBans,
		why:     "hash trees only read the history: they return a loss, and the vnode decides what it forgets",
		within:  []string{"ring", "replica/causal", "replica", "storage", "vnode/internal/keylog", "vnode/internal/records", "vnode/internal/view", "vnode/internal/history"},
		outside: []string{xxhash},
		tests:   []string{"vnode/internal/parttest"},
	},
	{
		folder: "vnode/internal/parttest",
		why:    "parttest lets the tests of a vnode's parts run without an executor, so it must not import one",
		within: []string{"vnode/internal/readset", "ring", "replica/causal", "replica", "storage", "storage/simstore", "vnode/batch", "vnode/internal/records", "vnode/internal/view", "vnode/internal/history"},
	},
	{
		folder: "vnode/internal/versions", pure: true, std: pureBans,
		why:     "the tables of versions follow from records and batches alone, so that no decision of a vnode can leave them behind",
		within:  []string{"vnode/internal/readset", "replica/causal", "storage"},
		outside: []string{xxhash},
		tests:   []string{"storage/simstore", "storage/pebblestore", "internal/testing/process"}, // the last two for a benchmark
	},
	{
		folder: "quorum", pure: true, std: pureBans,
		why:     "quorum is the step machines of one request: it takes owners and limits from the agreed state, and reaches vnodes by messages only, local ones too",
		within:  []string{"ring/...", "replica/causal/...", "replica/crdt/...", "replica", "replica/joint", "replica/register", "cluster/state", "quorum/liveness", "internal/format/scanpage"},
		outside: []string{xxhash},
		tests:   []string{datadriven, "internal/testing/countertest"},
	},
	{
		folder: "quorum/liveness", pure: true, std: pureBans,
		why:    "liveness decides whether an owner is slow or has failed, for members and for the simulation",
		within: []string{"ring", "replica"},
	},
	{
		folder: "handoff", pure: true, std: pureBans,
		why:    "handoff decides what moves and when, as a step machine: plans and messages are values",
		within: []string{"ring/...", "replica/causal/...", "replica/crdt/...", "replica", "replica/register"},
		tests:  []string{"internal/testing/vnodetest", "vnode", "storage", "storage/simstore", "quorum"},
	},
	{
		folder: "handoff/upkeep", pure: true, std: pureBans,
		why:    "upkeep decides what a member does beside its requests: the simulator steps the very machine that members run",
		within: []string{"ring/...", "replica/causal/...", "replica/crdt/...", "replica", "handoff", "vnode", "cluster/state"},
		tests:  []string{"internal/testing/countertest"},
	},
	{
		folder: "internal/access/admission", pure: true, std: pureBans,
		why: "admission is a step machine that is judged by simulated load: its driver has the clock, the lock and the measurements",
	},
	{
		folder: "internal/access/pacing", clock: true,
		why:     "pacing delays work by its size and its sender, and knows nothing of its content",
		within:  []string{"internal/access/admission", "internal/base/clock", "replica"},
		outside: []string{xsync},
	},
	{
		folder: "internal/access/audit", clock: true,
		why:    "audit writes the events that it is given: it can't reach stored values or passwords",
		within: []string{"internal/base/clock", "internal/base/event"},
	},
	{
		folder: "internal/access/certs",
		why:    "certs makes and checks certificates for members and clients alike: it brings nothing of the server with it",
		within: []string{"internal/base/textfile", "internal/base/event"},
	},
	{
		folder: "internal/access/connlimit", clock: true,
		why:    "connlimit bounds the connections of any listener, and does not know what is said over them",
		within: []string{"internal/base/clock", "internal/base/rawsock"},
	},
	{
		folder: "internal/access/guard", clock: true,
		why:     "guard decides about the requests of every front end, so it knows none of their messages",
		within:  []string{"cluster/account", "replica", "internal/access/audit", "internal/access/certs", "internal/access/password", "internal/base/clock"},
		outside: []string{xrate},
	},
	{
		folder: "internal/access/origin",
		why:    "origin decides from an HTTP request alone, for the web page and the HTTP API alike",
		within: []string{"replica"},
	},
	{
		folder: "internal/access/password", clock: true,
		why:     "password compares passwords with hashes, and knows neither users nor protocols",
		within:  []string{"cluster/account", "replica", "internal/base/clock"},
		outside: []string{argon2, lru, xrate},
	},
	{
		folder:  "internal/access/tlsport",
		why:     "tlsport carries out handshakes, and does not know what is said afterwards",
		within:  []string{"internal/access/certs", "internal/base/rawsock", "internal/base/event", "internal/base/wrongport"},
		outside: []string{grpc},
	},
	{
		folder: "internal/peer/...", clock: true,
		why:     "peer carries messages between members and does not look into what they do to data",
		within:  []string{"internal/peer/...", "internal/access/certs", "ring/...", "replica/causal/...", "replica/crdt/...", "replica", "internal/base/clock", "internal/base/gate", "internal/base/rawsock", "internal/base/event", "internal/base/version"},
		outside: []string{grpc, protobuf},
	},
	{
		folder: "internal/peer/wire", pure: true, std: pureBans,
		why:     "wire only encodes messages, so that the simulation and the lines between sites can use it without the transport",
		within:  []string{"internal/peer/peerpb", "ring", "replica/causal", "replica/crdt", "replica"},
		outside: []string{protobuf},
	},
	{
		folder:  "internal/peer/peerpb",
		why:     "generated code: only what generated code needs",
		outside: []string{grpc, protobuf},
	},
}
