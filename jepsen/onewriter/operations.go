package onewriter

import (
	"math/rand/v2"
	"slices"

	"github.com/ringd/ringd/jepsen/onewriter/model"
)

// operationClass classifies operations by their effect, so that a theme can ask for one of a class.
type operationClass int

const (
	stores operationClass = iota
	removes
	// alters is the class of operations whose effect depends on what the key has.
	alters
	restores
)

// operation is a way to change data.
type operation struct {
	name  string
	kinds []bucketKind
	aim   operationClass
	// weight says how often the operation is picked among the operations of its class. The default is 1.
	weight int

	// Exactly one of the fields one and whole is set. one generates a request for a single key and
	// returns its effect; whole does so for a bucket. Both return the zero value if the operation is
	// not possible now.
	one   func(*request) model.Effect
	whole func(*request) func(*key) model.Effect
	// times says how often a phase carries out an operation on the whole bucket. The default is 1.
	times int
	// deliveries returns the delivery modes that the request supports besides at-least-once.
	deliveries func(*request) []deliveryMode
	// needsRead says that the request carries the context of a read, and freshRead that no write
	// has come since that read. For an operation on the whole bucket, that read is a snapshot.
	needsRead, freshRead bool
	// needsStrict says that the operation has to be refused as invalid unless the key is strict.
	needsStrict bool
	// lone is set if one owner can carry the operation out.
	lone bool
	// piecemeal is set if a part of the operation may be done after an error.
	piecemeal bool

	senders frontEndSenders
}

func (o *operation) fits(k bucketKind) bool { return slices.Contains(o.kinds, k) }

func generateOperation(rng *rand.Rand, from []*operation) *operation {
	var urn []*operation
	for _, o := range from {
		urn = append(urn, slices.Repeat([]*operation{o}, max(1, o.weight))...)
	}
	return pick(rng, urn...)
}

var (
	putDoors    = frontEndSenders{http: httpPut, grpc: grpcPut, client: clientPut, ringctl: ringctlPut}
	deleteDoors = frontEndSenders{http: httpDelete, grpc: grpcDelete, client: clientDelete, ringctl: ringctlDelete}
	updateDoors = frontEndSenders{http: httpUpdate, grpc: grpcUpdate, client: clientUpdate, ringctl: ringctlUpdate}
	redisDoors  = frontEndSenders{redis: redisWrite, grpc: redisWrite}
	strictKinds = []bucketKind{strict}
	lockKinds   = []bucketKind{locks}
	redisKinds  = []bucketKind{redis}
)

// operations has a row for each way to change data. TestEveryRequestHasARow fails if an RPC or a route is missing.
var operations = []*operation{
	{
		name:       "overwrite",
		kinds:      valueKinds,
		weight:     4,
		one:        generateOverwrite,
		deliveries: valueDeliveries,
		senders:    putDoors,
	},
	{name: "put", kinds: valueKinds, weight: 2, one: generatePut, deliveries: valueDeliveries, senders: putDoors},
	{
		name:       "put in a pipeline",
		kinds:      valueKinds,
		one:        generatePut,
		deliveries: valueDeliveries,
		senders:    frontEndSenders{grpc: grpcPipelinePut},
	},
	{
		name:       "put with a context",
		kinds:      []bucketKind{plain, lww},
		weight:     2,
		needsRead:  true,
		one:        generateReplace,
		deliveries: valueDeliveries,
		senders:    putDoors,
	},
	{
		name:        "put if absent",
		kinds:       valueKinds,
		needsStrict: true,
		one:         generatePutIfAbsent,
		deliveries:  valueDeliveries,
		senders:     putDoors,
	},
	{
		name:        "put if it matches",
		kinds:       valueKinds,
		needsStrict: true,
		weight:      2,
		needsRead:   true,
		one:         generatePutIfMatch,
		deliveries:  valueDeliveries,
		senders:     putDoors,
	},
	{name: "restore a record", kinds: valueKinds, one: generateRecord, senders: frontEndSenders{grpc: grpcRestore}},
	{
		name:       "delete",
		kinds:      valueKinds,
		aim:        removes,
		weight:     3,
		one:        generateDelete,
		deliveries: valueDeliveries,
		senders:    deleteDoors,
	},
	{
		name: "delete with a context", kinds: []bucketKind{plain}, aim: removes, weight: 2, needsRead: true, lone: true,
		one: generateDeleteRead, deliveries: valueDeliveries, senders: deleteDoors,
	},
	{
		name:       "delete what was just read",
		kinds:      []bucketKind{lww},
		aim:        removes,
		weight:     2,
		needsRead:  true,
		freshRead:  true,
		lone:       true,
		one:        generateDeleteRead,
		deliveries: valueDeliveries,
		senders:    deleteDoors,
	},
	{
		name:        "delete if it matches",
		kinds:       valueKinds,
		needsStrict: true,
		aim:         removes,
		needsRead:   true,
		one:         generateDeleteIfMatch,
		deliveries:  valueDeliveries,
		senders:     deleteDoors,
	},
	{
		name: "expire", kinds: valueKinds, needsStrict: true, aim: alters, one: generateExpire,
		senders: frontEndSenders{http: httpExpire, grpc: grpcExpire, client: clientExpire, ringctl: ringctlExpire},
	},
	{
		name:    "batch",
		kinds:   valueKinds,
		whole:   generateBatch,
		senders: frontEndSenders{http: httpBatchPut, grpc: grpcBatchPut, client: clientBatchPut},
	},
	{
		name:        "put if it exists",
		kinds:       valueKinds,
		needsStrict: true,
		one:         generatePutIfExists,
		deliveries:  valueDeliveries,
		senders:     putDoors,
	},
	{
		name:        "delete if it exists",
		kinds:       valueKinds,
		needsStrict: true,
		aim:         removes,
		one:         generateDeleteIfExists,
		deliveries:  valueDeliveries,
		senders:     deleteDoors,
	},
	{
		name:       "patch",
		kinds:      []bucketKind{strict},
		aim:        alters,
		weight:     2,
		one:        generatePatch,
		deliveries: valueDeliveries,
		senders:    frontEndSenders{http: httpPatch, grpc: grpcPatch, client: clientPatch, ringctl: ringctlPatch},
	},
	{
		name: "JSON Patch", kinds: strictKinds, weight: 5, one: generateJSONPatch, deliveries: valueDeliveries,
		senders: frontEndSenders{http: httpPatch, grpc: grpcUpdateValue, client: clientJSONPatch, ringctl: ringctlJSONPatch},
	},
	{
		name: "put that keeps the expiry", kinds: strictKinds, weight: 3, one: generatePutKeepingTTL, deliveries: valueDeliveries,
		senders: frontEndSenders{http: httpPut, grpc: grpcUpdateValue, client: clientPut, ringctl: ringctlPut},
	},
	{
		// It counts as piecemeal because its key can't be judged after an unknown outcome.
		name: "insert", kinds: valueKinds, piecemeal: true, whole: generateInsert,
		senders: frontEndSenders{http: httpInsert, grpc: grpcInsert, client: clientInsert, ringctl: ringctlInsert},
	},
	{
		name: "batch delete", kinds: valueKinds, aim: removes, whole: generateBatchDelete,
		senders: frontEndSenders{
			http:    httpBatchDelete,
			grpc:    grpcBatchDelete,
			client:  clientBatchDelete,
			ringctl: ringctlBatchDelete,
		},
	},
	{
		name:       "transact",
		kinds:      strictKinds,
		weight:     4,
		times:      4,
		whole:      generateTransaction(stores),
		deliveries: ofTransactions,
		senders:    transactDoors,
	},
	{
		name: "transact after a read", kinds: strictKinds, weight: 4, times: 4, needsRead: true,
		whole: generateTransaction(stores), deliveries: ofTransactions, senders: transactDoors,
	},
	{
		name: "transact to delete", kinds: strictKinds, aim: removes, weight: 4, times: 2,
		whole: generateTransaction(removes), deliveries: ofTransactions, senders: transactDoors,
	},

	{
		name:       "update",
		kinds:      dataKinds,
		weight:     4,
		one:        generateUpdate,
		deliveries: updateDeliveries,
		senders:    updateDoors,
	},
	{
		name:       "increment and get",
		kinds:      []bucketKind{counter, dataMap},
		one:        generateIncrement,
		deliveries: countDeliveries,
		senders: frontEndSenders{
			http:    httpIncrement,
			grpc:    grpcIncrement,
			client:  clientIncrement,
			ringctl: ringctlIncrement,
		},
	},
	{
		name:       "remove",
		kinds:      []bucketKind{set, dataMap},
		aim:        removes,
		weight:     2,
		lone:       true,
		one:        generateRemove,
		deliveries: updateDeliveries,
		senders:    updateDoors,
	},
	{
		name: "clear", kinds: []bucketKind{counter, set, dataMap, register, flag, hll}, aim: removes, piecemeal: true,
		one: generateClear, deliveries: updateDeliveries, senders: updateDoors,
	},

	{
		name:    "acquire",
		kinds:   lockKinds,
		one:     generateAcquire,
		senders: frontEndSenders{http: httpAcquire, grpc: grpcAcquire},
	},
	{
		name:    "renew",
		kinds:   lockKinds,
		aim:     alters,
		one:     generateRenew,
		senders: frontEndSenders{http: httpRenew, grpc: grpcRenew},
	},
	{
		name:    "release",
		kinds:   lockKinds,
		aim:     removes,
		one:     generateRelease,
		senders: frontEndSenders{http: httpRelease, grpc: grpcRelease},
	},

	{name: "command", kinds: redisKinds, weight: 3, one: generateCommands(stores), senders: redisDoors},
	{name: "removing command", kinds: redisKinds, aim: removes, one: generateCommands(removes), senders: redisDoors},
	{name: "command on the expiry", kinds: redisKinds, aim: alters, one: generateCommands(alters), senders: redisDoors},
	{name: "transaction", kinds: redisKinds, one: generateCommands(stores, alters, stores), senders: redisDoors},
	{name: "script", kinds: redisKinds, one: generateScript, senders: redisDoors},
	{name: "MSET", kinds: redisKinds, whole: generateMSet, senders: redisDoors},
	{name: "FLUSHDB", kinds: redisKinds, aim: removes, piecemeal: true, whole: generateFlush, senders: redisDoors},

	{
		name: "drop", kinds: storedKinds, aim: removes, weight: 4, piecemeal: true, whole: eraseAll,
		senders: frontEndSenders{http: httpDrop, grpc: grpcDrop, client: clientDrop, ringctl: ringctlBucket("drop")},
	},
	{
		name:      "bucket delete",
		kinds:     storedKinds,
		aim:       removes,
		piecemeal: true,
		whole:     eraseAll,
		senders:   frontEndSenders{ringctl: ringctlBucket("delete", "-q")},
	},
	{
		name:      "delete a prefix",
		kinds:     storedKinds,
		aim:       removes,
		weight:    3,
		piecemeal: true,
		whole:     generateDeletePrefix,
		senders: frontEndSenders{
			http:    httpDeletePrefix,
			grpc:    grpcDeletePrefix,
			client:  clientDeletePrefix,
			ringctl: ringctlDeletePrefix,
		},
	},
	{
		name:      "import",
		kinds:     storedKinds,
		weight:    3,
		piecemeal: true,
		whole:     generateImport,
		senders:   frontEndSenders{ringctl: ringctlImport},
	},
	{
		name:      "restore",
		kinds:     slices.Concat(storedKinds, redisKinds),
		aim:       restores,
		piecemeal: true,
		whole:     generateRestore,
		senders:   frontEndSenders{ringctl: ringctlRestore},
	},
}

// deleteType is in no bucket's plan, because it affects all buckets of a type. Some episodes end
// with it.
var deleteType = &operation{
	name: "delete the type", kinds: storedKinds, whole: eraseAll,
	senders: frontEndSenders{
		http:    httpDeleteType,
		grpc:    grpcDeleteType,
		client:  clientDeleteType,
		ringctl: ringctlDeleteType,
	},
}

func eraseAll(*request) func(*key) model.Effect {
	return func(*key) model.Effect { return model.Erase() }
}
