package onewriter

import (
	"slices"

	"github.com/ringd/ringd/jepsen/onewriter/model"
)

// readScope is the kind of result that a read method returns.
type readScope int

const (
	allKeys readScope = iota
	oneKey
	// counted is the scope of read methods that return a number of keys.
	counted
	// matchesCounted is the scope of read methods that return a number of matches.
	matchesCounted
)

// readMethod is one method of reading data, such as a get, a listing or a query.
type readMethod struct {
	name  string
	kinds []bucketKind
	// needs reports whether a bucket type supports the read method. It may be nil.
	needs func(*bucketType) bool
	scope readScope
	// draw generates the details of a request. It may be nil.
	draw func(*request)
	// blur removes the parts of a view that the read method does not return. It may be nil.
	blur func(*request, model.View) model.View
	// countMax is the highest count that the read method can return. 0 means no limit.
	countMax int
	// hasQuorum says that the caller can choose r, and hasContext that the answer has a context.
	hasQuorum, hasContext bool
	// lags is set if the manual allows the read to miss a write until the owners are repaired.
	lags bool
	// isQuery is set if the read uses an index.
	isQuery bool

	senders frontEndSenders
}

func (w *readMethod) fits(t *bucketType) bool {
	return slices.Contains(w.kinds, t.kind) && (w.needs == nil || w.needs(t))
}

var countDoors = frontEndSenders{
	http:    httpCountMatches,
	grpc:    grpcCountMatches,
	client:  clientCountMatches,
	ringctl: ringctlCountMatches,
}

// reads has a row for each read method.
var reads = []*readMethod{
	{
		name: "get", kinds: valueKinds, scope: oneKey, hasQuorum: true, hasContext: true,
		senders: frontEndSenders{http: httpGet, grpc: grpcGet, client: clientGet, ringctl: ringctlGet},
	},
	{
		name:       "get in parts",
		kinds:      valueKinds,
		scope:      oneKey,
		hasQuorum:  true,
		hasContext: true,
		senders:    frontEndSenders{grpc: grpcGetInParts, http: httpGet},
	},
	{name: "head", kinds: valueKinds, blur: presence, senders: frontEndSenders{http: httpHeads}},
	{
		name:      "batch get",
		kinds:     valueKinds,
		hasQuorum: true,
		senders:   frontEndSenders{http: httpBatchGet, grpc: grpcBatchGet, client: clientBatchGet},
	},
	snapshot,
	{
		name: "fetch", kinds: dataKinds, scope: oneKey, hasQuorum: true, blur: typed,
		senders: frontEndSenders{http: httpFetch, grpc: grpcFetch, client: clientFetch, ringctl: ringctlFetch},
	},
	{
		name:    "contains",
		kinds:   []bucketKind{set, gset},
		blur:    firstElement,
		senders: frontEndSenders{client: clientContains},
	},
	{name: "holder", kinds: lockKinds, scope: oneKey, senders: frontEndSenders{http: httpHolder, grpc: grpcHolder}},
	{
		name: "keys", kinds: storedKinds, hasQuorum: true, blur: presence,
		senders: frontEndSenders{http: httpKeys, grpc: grpcKeys, client: clientKeys, ringctl: ringctlKeys},
	},
	{
		name: "buckets", kinds: storedKinds, scope: counted, countMax: 1, hasQuorum: true,
		senders: frontEndSenders{http: httpBuckets, grpc: grpcBuckets, client: clientBuckets, ringctl: ringctlBuckets},
	},
	{
		name: "range", kinds: storedKinds, hasQuorum: true, draw: generateRangeAfter, blur: namesOfData,
		senders: frontEndSenders{http: httpRange, grpc: grpcRange, client: clientRange, ringctl: ringctlRange},
	},
	{
		name: "count", kinds: storedKinds, scope: counted, hasQuorum: true, draw: generateRange,
		senders: frontEndSenders{http: httpCount, grpc: grpcCount, client: clientCount, ringctl: ringctlCount},
	},
	{
		name: "query", kinds: valueKinds, needs: hasIndex, isQuery: true, hasQuorum: true, draw: generateRange,
		senders: frontEndSenders{http: httpQuery, grpc: grpcQuery, client: clientQuery, ringctl: ringctlQuery},
	},
	{
		name:      "query for terms",
		kinds:     valueKinds,
		needs:     hasIndex,
		isQuery:   true,
		hasQuorum: true,
		draw:      generateQuery,
		blur:      matching,
		senders:   frontEndSenders{http: httpQuery, grpc: grpcFind, client: clientQuery, ringctl: ringctlQuery},
	},
	{
		name:      "count of matches",
		kinds:     valueKinds,
		needs:     hasIndex,
		isQuery:   true,
		scope:     matchesCounted,
		hasQuorum: true,
		draw:      generateQuery,
		senders:   countDoors,
	},
	{
		name:      "compound query",
		kinds:     valueKinds,
		needs:     hasCompoundIndex,
		isQuery:   true,
		hasQuorum: true,
		draw:      generateCompoundQuery,
		blur:      matching,
		senders:   frontEndSenders{http: httpQuery, grpc: grpcFind, client: clientQuery, ringctl: ringctlQuery},
	},
	{
		name:      "count of compound matches",
		kinds:     valueKinds,
		needs:     hasCompoundIndex,
		isQuery:   true,
		scope:     matchesCounted,
		hasQuorum: true,
		draw:      generateCompoundQuery,
		senders:   countDoors,
	},
	{name: "scan", kinds: storedKinds, senders: frontEndSenders{grpc: grpcScan}},
	{name: "export", kinds: storedKinds, blur: sketchOnly, senders: frontEndSenders{ringctl: ringctlExport}},
	{
		name: "feed from the start", kinds: storedKinds, needs: hasFeed, lags: true,
		senders: frontEndSenders{http: httpFeed, grpc: grpcFeed, ringctl: ringctlFeed},
	},
	{
		name:    "feed from its position",
		kinds:   storedKinds,
		needs:   hasFeed,
		lags:    true,
		senders: frontEndSenders{http: httpFollow, client: clientFollow},
	},
	{
		name: "feed in a group", kinds: storedKinds, needs: hasFeed, lags: true,
		senders: frontEndSenders{
			http:   inGroup(false, httpPoll),
			grpc:   inGroup(false, grpcPoll),
			client: inGroup(false, clientGroup),
		},
	},
	{
		name:    "feed of the type in a group",
		kinds:   storedKinds,
		needs:   hasFeed,
		lags:    true,
		senders: frontEndSenders{http: inGroup(true, httpPoll)},
	},
	{
		name:    "the whole key",
		kinds:   redisKinds,
		scope:   oneKey,
		senders: frontEndSenders{redis: redisGet, grpc: redisGet},
	},
	{name: "KEYS", kinds: redisKinds, blur: presence, senders: frontEndSenders{redis: redisKeys, grpc: redisKeys}},
	{name: "SCAN", kinds: redisKinds, blur: presence, senders: frontEndSenders{redis: redisScan, grpc: redisScan}},
	{name: "DBSIZE", kinds: redisKinds, scope: counted, senders: frontEndSenders{redis: redisSize, grpc: redisSize}},
}

// snapshot is a transaction that gets all keys of the bucket.
var snapshot = &readMethod{name: "snapshot", kinds: strictKinds, draw: generateSnapshot, senders: transactDoors}

// pageMax is small, so that reads follow cursors.
const pageMax = 3

func hasFeed(t *bucketType) bool { return t.feed }

func generateRange(q *request) {
	q.prefix = pick(q.rng, "", "", "c0/")
	q.reverse = chance(q.rng, 50)
	if q.prefix != "" {
		q.text = " of " + q.prefix
	}
}

func generateRangeAfter(q *request) {
	generateRange(q)
	if chance(q.rng, 30) {
		q.after = pick(q.rng, q.keys[:keysPerBucket]...).name
		q.text += " after " + q.after
	}
}

// presence reduces a view to whether the key has a value.
func presence(_ *request, v model.View) model.View {
	if len(v) == 0 {
		return nil
	}
	return model.View{"a value": ""}
}

// namesOfData adapts a view to range reads, which return no values for data types.
func namesOfData(q *request, v model.View) model.View {
	if q.typ.kind.isData() {
		return presence(q, v)
	}
	return v
}

// sketchOnly adapts a view to exports, which omit the count of a HyperLogLog.
func sketchOnly(q *request, v model.View) model.View {
	if q.typ.kind == hll {
		return presence(q, v)
	}
	return v
}

// typed adapts a view to the Go client and ringctl, which answer false for a flag without a value.
func typed(q *request, v model.View) model.View {
	if (q.frontEnd == viaClient || q.frontEnd == viaRingctl) && v[""] == "false" {
		return nil
	}
	return v
}

func firstElement(_ *request, v model.View) model.View {
	if _, has := v[importedElement]; has {
		return model.View{importedElement: ""}
	}
	return nil
}
