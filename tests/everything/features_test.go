package everything

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/released"
)

// feature is one thing that users do with ringd, in a bucket of its own.
type feature struct {
	name               string
	bucketType, bucket string
	// create has the flags of "ringctl bucket-type create". It is empty if the cluster has the type by itself.
	create string
	// limits has the commands of ringctl that set the feature's limits. Each site has its own.
	limits []string
	// grantType is the bucket type that grants for the feature name, if that is not bucketType.
	grantType string
	// copySuffix ends the name of a copy of the bucket, if "-copy" can't.
	copySuffix string
	// since is the release that has brought the feature, unless all have it. If an operation begins at an older release, the
	// use begins after the operation.
	since string
	use   func(*place) usage
}

// Most features have the same names for their buckets and keys, so that the test notices if they are mixed up.
var features = []feature{
	{name: "siblings", bucketType: "plain", bucket: "shop", create: "--sloppy=false", use: useSiblings},
	{name: "last write", bucketType: "newest", bucket: "shop", create: "--last-write-wins --sloppy=false", use: useLastWrite},
	{name: "large values", bucketType: "pictures", bucket: "shop", create: "--sloppy=false", use: useLargeValues},
	{name: "expiry", bucketType: "sessions", bucket: "shop", create: "--sloppy=false", use: useExpiry},
	{name: "counter", bucketType: "counters", bucket: "shop", create: "--data counter --sloppy=false", use: counter.use},
	{name: "set", bucketType: "sets", bucket: "shop", create: "--data set --sloppy=false", use: set.use},
	{name: "gset", bucketType: "gsets", bucket: "shop", create: "--data gset --sloppy=false", use: set.use},
	{name: "map", bucketType: "maps", bucket: "shop", create: "--data map --sloppy=false", use: nestedMap.use},
	{name: "register", bucketType: "registers", bucket: "shop", create: "--data register --sloppy=false", use: register.use},
	{name: "flag", bucketType: "flags", bucket: "shop", create: "--data flag --sloppy=false", use: flag.use},
	{name: "hll", bucketType: "sketches", bucket: "shop", create: "--data hll --sloppy=false", use: hyperLogLog.use},
	{name: "strict", bucketType: "names", bucket: "shop", create: "--strict", since: released.StrictKeys, use: useStrict},
	{name: "idempotency keys", bucketType: "stock", bucket: "shop", create: "--strict", since: released.StrictKeys, use: useIdempotencyKeys},
	{name: "strict expiry", bucketType: "vouchers", bucket: "shop", create: "--strict", since: released.StrictKeys, use: useExpiry},
	{name: "edits", bucketType: "drafts", bucket: "shop", create: "--sloppy=false", use: useEdits(false)},
	{name: "strict edits", bucketType: "profiles", bucket: "shop", create: "--strict", since: released.StrictKeys, use: useEdits(true)},
	{name: "transactions", bucketType: "balances", bucket: "shop", create: "--strict", since: released.StrictKeys, use: useTransactions},
	{name: "tokens", bucketType: "locks", bucket: "shop", create: "--strict", since: released.StrictKeys, use: useLock},
	{name: "group", bucketType: "orders", bucket: "shop", create: "--feed --sloppy=false", since: released.StrictKeys, use: useFeed("indexer")},
	{name: "position", bucketType: "invoices", bucket: "shop", create: "--feed --sloppy=false", since: released.StrictKeys, use: useFeed("")},
	{name: "polls", bucketType: "parcels", bucket: "shop", create: "--feed --sloppy=false", since: released.StrictKeys, use: useFeedOverHTTP("packer")},
	{name: "event ids", bucketType: "returns", bucket: "shop", create: "--feed --sloppy=false", since: released.StrictKeys, use: useFeedOverHTTP("")},
	{name: "timers", bucketType: "services", bucket: "accounts", grantType: "calls", since: released.StrictKeys, use: useAccounts},
	{name: "merging", bucketType: "service-maps", bucket: "carts", grantType: "calls", since: released.StrictKeys, use: useCarts},
	{name: "collections", bucketType: "history", bucket: "shop", create: "--separator / --feed --sloppy=false", since: released.Sites, use: useCollections},
	{name: "strict collections", bucketType: "ledgers", bucket: "shop", create: "--separator / --strict", since: released.Sites, use: useCollections},
	{name: "indexes", bucketType: "people", bucket: "shop", create: "--index city --sloppy=false", since: released.Sites, use: useIndexes},
	{name: "strict indexes", bucketType: "citizens", bucket: "shop", create: "--index city --strict", since: released.Sites, use: useIndexes},
	{name: "redis", bucketType: "redis", bucket: "1", copySuffix: "0", since: released.Sites, use: useRedis},
	{name: "large redis keys", bucketType: "redis", bucket: "1", copySuffix: "0", since: released.Transactions, use: useLargeRedisKeys},
	{name: "ordered", bucketType: "catalog", bucket: "shop", create: "--ordered --sloppy=false", since: released.Quotas, use: useOrdered},
	{name: "patches", bucketType: "shelves", bucket: "shop", create: "--strict", since: released.Quotas, use: usePatches},
	{name: "messages", bucketType: "services", bucket: "letters", grantType: "calls", since: released.Quotas, use: useLetters},
	{name: "libraries", bucketType: "notes", bucket: "shop", create: "--sloppy=false", since: released.Quotas, use: useLibrary(requestID)},
	{name: "strict libraries", bucketType: "contracts", bucket: "shop", create: "--strict", since: released.BlobFiles, use: useLibrary(idempotencyKey)},
	{
		name: "quota", bucketType: "uploads", bucket: "shop", create: "--sloppy=false", since: released.Quotas, use: useQuota,
		limits: []string{fmt.Sprint("bucket-type update uploads --bytes-max ", quotaBytes)},
	},
	{
		name: "request rate", bucketType: "clicks", bucket: "shop", create: "--sloppy=false", since: released.Transactions, use: useRate(appUser, "request_rate"),
		limits: []string{fmt.Sprint("bucket-type update clicks --request-rate ", limitedRate)},
	},
	{
		name: "work rate", bucketType: "reports", bucket: "shop", create: "--sloppy=false", since: released.Quotas, use: useRate("analyst", "work_rate"),
		limits: []string{"user create analyst --no-password --role " + appRole, fmt.Sprint("user limit analyst --work-rate ", limitedRate)},
	},
	{name: "users", bucketType: "default", bucket: usersBucket, since: released.StrictKeys, use: useUsers},
}

// usage is the use of one feature in one world. It keeps what a program would keep outside the cluster.
type usage interface {
	// store writes the feature's data, once.
	store(context.Context) error
	// check returns an error unless the stored data is there, and the feature behaves. It may be called many times. It must
	// also pass if a restore has undone what earlier checks have written.
	check(context.Context) error
	// look reads, and returns only the errors of the cluster.
	look(context.Context) error
	// spoil changes the stored data so that check would fail.
	spoil(context.Context) error
}

// follower is a usage with a stream that stays open.
type follower interface {
	// follow returns when the stream is open. The channel gets the error that ends the stream.
	follow(context.Context) <-chan error
}

// The key kept is written by store, and only read by check. The key used is written by both.
const kept, used = "kept", "used"

var once = client.Deliver(client.ExactlyOnce)

// delivery takes turns between the default and exactly once: each acknowledged write must take effect once. Members of
// older releases only promise that with exactly-once delivery.
func (p *place) delivery() client.WriteOption {
	if p.w.beganBefore(released.Transactions) || p.writes.Add(1)%2 == 0 {
		return once
	}
	return client.Deliver(client.AtLeastOnce)
}

// grant returns the flags of "ringctl grant" that allow the use of f.
func (f feature) grant() []string {
	return []string{"--action", "read,write,list", "--bucket-type", cmp.Or(f.grantType, f.bucketType), "--prefix", f.bucket}
}

func (f feature) copyName() string { return f.bucket + cmp.Or(f.copySuffix, "-copy") }

// place is where a feature is in use.
type place struct {
	w       *world
	feature feature
	// remark is shown in the table in place of "ok".
	remark string
	writes atomic.Int64
}

func (p *place) name() string {
	if p.w.usesCopies {
		return p.feature.copyName()
	}
	return p.feature.bucket
}

// bucket returns the feature's bucket, as appUser.
func (p *place) bucket() *client.Bucket { return p.bucketAs(p.w.app) }

func (p *place) bucketAs(c *client.Client) *client.Bucket {
	return c.BucketType(p.feature.bucketType).Bucket(p.name())
}

// same returns an error unless got and want are printed alike.
func same(what string, got, want any) error {
	if fmt.Sprint(got) != fmt.Sprint(want) {
		return fmt.Errorf("%s: got %v, want %v", what, got, want)
	}
	return nil
}

// askEvery is how often a step that has to succeed in the end is tried.
const askEvery = 100 * time.Millisecond
