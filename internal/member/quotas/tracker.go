package quotas

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/bytesize"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/yield"
	"github.com/ringd/ringd/internal/format/callresult"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
)

// Config holds the dependencies of a Tracker.
type Config struct {
	Self  ring.MemberID
	State func() *state.State
	// Reaches reports whether a member is up. It returns true for Self.
	Reaches func(ring.MemberID) bool
	// Query passes a query to Tracker.Answer at another member.
	Query func(ctx context.Context, to ring.MemberID, query []byte) ([]byte, error)
	// ExpiredBy returns the time up to which values have expired.
	ExpiredBy func() time.Time
	// Yielder lets requests run during scans. It may be nil.
	Yielder *yield.Yielder
	Logger  *slog.Logger
}

// Tracker holds one member's knowledge of the quotas and their usage. It is safe for concurrent use.
type Tracker struct {
	config Config
	// current is never nil, and the set never changes. Follow replaces it while it holds following.
	current   atomic.Pointer[quotaSet]
	following sync.Mutex
}

// quotaSet holds the quotas of one cluster state.
type quotaSet struct {
	byBuckets map[account.Range]*trackedQuota
	// byType lists the quotas toward which the records of a bucket type may count.
	byType map[string][]*trackedQuota
	// replaced is closed when a newer set is current.
	replaced chan struct{}
}

// trackedQuota is one quota with its usage.
type trackedQuota struct {
	buckets  account.Range
	bytesMax atomic.Int64
	// usedBytes is the sum of all partitions' bytes.
	usedBytes  atomic.Int64
	partitions []partitionUsage
	// setting is held while a partition's bytes are set, so that no report replaces an own measurement.
	setting sync.Mutex
	// measuredAt is when this member last finished the scan of a partition. It is guarded by setting.
	measuredAt time.Time
	// scan is the measurement in progress, or the last one. Only Tracker.Measure uses it.
	scan partitionScan
}

// partitionUsage is the part of a quota's data that lies in one partition.
type partitionUsage struct {
	// bytes is the latest known usage. isOwn is set while this member's measurement is the one that counts.
	bytes atomic.Int64
	isOwn atomic.Bool
	// changedRecords and changedBytes count the local writes since the last measurement began.
	changedRecords, changedBytes atomic.Int64
	// last is this member's last measurement. Only Tracker.Measure uses it.
	last scannedUsage
}

// New returns a Tracker without quotas. The caller has to call Follow and Exchange. A member that
// stores data also has to call Observe and Measure.
func New(c Config) *Tracker {
	t := &Tracker{config: c}
	t.current.Store(&quotaSet{replaced: make(chan struct{})})
	return t
}

// Follow adopts the quotas of the current cluster state. A quota keeps its usage when its limit changes.
func (t *Tracker) Follow() {
	t.following.Lock()
	defer t.following.Unlock()
	clusterState := t.config.State()
	old := t.current.Load()
	next := &quotaSet{
		byBuckets: make(map[account.Range]*trackedQuota),
		byType:    make(map[string][]*trackedQuota),
		replaced:  make(chan struct{}),
	}
	for name, bucketType := range clusterState.BucketTypes {
		for _, wanted := range bucketType.Quotas.All() {
			buckets := account.Range{Type: name, Bucket: account.Bucket(wanted.Bucket), Prefix: wanted.Prefix}
			q := old.byBuckets[buckets]
			if q == nil {
				q = &trackedQuota{buckets: buckets, partitions: make([]partitionUsage, clusterState.Ring.Partitions())}
			}
			q.bytesMax.Store(wanted.BytesMax)
			next.byBuckets[buckets] = q
			for _, counted := range q.countedTypes() {
				next.byType[counted] = append(next.byType[counted], q)
			}
		}
	}
	t.current.Store(next)
	close(old.replaced)
}

// Covers implements request.Quotas and entity.Quotas.
func (t *Tracker) Covers(bucketType, bucket string) bool {
	return slices.ContainsFunc(t.current.Load().byType[bucketType], func(q *trackedQuota) bool { return q.covers(bucket) })
}

// MakesRoom implements entity.Quotas.
func (t *Tracker) MakesRoom(bucketType, freed, written string) bool {
	return !slices.ContainsFunc(t.current.Load().byType[bucketType], func(q *trackedQuota) bool {
		return q.read().IsUsedUp() && q.covers(written) && !q.covers(freed)
	})
}

// Check implements request.Quotas.
func (t *Tracker) Check(bucket account.Range) error {
	for _, q := range t.current.Load().byType[bucket.Type] {
		if u := q.read(); u.IsUsedUp() && q.covers(string(bucket.Bucket)) {
			return replica.ReasonQuota.Errorf("%s are stored in %v, and the limit is %s: delete data, or have the quota raised",
				bytesize.Decimal(u.UsedBytes), q.buckets, bytesize.Decimal(u.BytesMax))
		}
	}
	return nil
}

// Read returns the usage of all quotas, the fullest first.
func (t *Tracker) Read() (all []reading.Quota) {
	for _, q := range t.current.Load().byBuckets {
		all = append(all, q.read())
	}
	slices.SortFunc(all, func(a, b reading.Quota) int {
		return cmp.Or(cmp.Compare(b.UsedRatio(), a.UsedRatio()),
			cmp.Compare(a.Buckets.Type, b.Buckets.Type), cmp.Compare(a.Buckets.Bucket, b.Buckets.Bucket))
	})
	return all
}

// repeat calls round whenever there are quotas, until ctx ends. Each round returns the pause after it.
func (t *Tracker) repeat(ctx context.Context, round func(*quotaSet) time.Duration) {
	for ctx.Err() == nil {
		set := t.current.Load()
		if len(set.byBuckets) > 0 {
			clock.Sleep(ctx, round(set))
			continue
		}
		select {
		case <-set.replaced:
		case <-ctx.Done():
		}
	}
}

func (q *trackedQuota) read() reading.Quota {
	return reading.Quota{Buckets: q.buckets, UsedBytes: q.usedBytes.Load(), BytesMax: q.bytesMax.Load()}
}

// setMeasured records this member's measurement of the partition p.
func (q *trackedQuota) setMeasured(p int, m scannedUsage) {
	q.setting.Lock()
	defer q.setting.Unlock()
	q.setBytesLocked(p, m.bytes)
	q.partitions[p].last = m
	q.partitions[p].isOwn.Store(true)
	q.measuredAt = clock.Now()
}

func (q *trackedQuota) lastMeasured() time.Time {
	q.setting.Lock()
	defer q.setting.Unlock()
	return q.measuredAt
}

func (q *trackedQuota) setBytesLocked(p int, bytes int64) {
	old := q.partitions[p].bytes.Swap(bytes)
	q.usedBytes.Add(bytes - old)
}

func (q *trackedQuota) covers(bucket string) bool {
	return q.buckets.Covers(account.Range{Type: q.buckets.Type, Bucket: account.Bucket(bucket)})
}

// countedTypes returns the bucket types that hold q's data. The pages of a large Redis key are in
// another type, in a bucket of the same name.
func (q *trackedQuota) countedTypes() []string {
	if q.buckets.Type == state.RedisType {
		return []string{state.RedisType, state.RedisPagesType}
	}
	return []string{q.buckets.Type}
}

// rangesIn returns the ranges of q's records in the partition p. The last has the results of calls.
func (q *trackedQuota) rangesIn(p uint32) (all []storage.Range) {
	rangeOf := storage.BucketRange
	results := callresult.Key(q.buckets.Type, string(q.buckets.Bucket), "")
	if q.buckets.Prefix || q.buckets.Bucket == "" {
		rangeOf = storage.BucketsRange
		results = callresult.Prefix(q.buckets.Type, string(q.buckets.Bucket))
	}
	for _, name := range q.countedTypes() {
		lower, upper := rangeOf(p, []byte(name), []byte(q.buckets.Bucket))
		all = append(all, storage.Range{Lower: lower, Upper: upper})
	}
	lower, upper := storage.ObjectsRange(p, []byte(replica.OwnType), []byte(replica.ExpiringBucket), []byte(results))
	return append(all, storage.Range{Lower: lower, Upper: upper})
}
