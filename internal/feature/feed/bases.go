package feed

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

const (
	// A feed stores at most one positionBase per period. A period is the retention divided by
	// periodsPerRetention, and at least periodMin.
	periodsPerRetention = 512
	periodMin           = 30 * time.Second
	// periodsBack limits a burst of new snapshots (see positionBase). Each time period has room for
	// one snapshot, and a new one may be stored under any of the last periodsBack periods.
	periodsBack = 16
	// periodsInUse is the number of periods during which new feed positions may be delta-encoded
	// against a positionBase. After that, the base is kept for the feed's retention time.
	periodsInUse = 64
	// baseWithin is the timeout for each step of fetching or storing a positionBase. It is short
	// because a reader's stream waits meanwhile. After a failure, no stream retries for basePause.
	baseWithin = 3 * time.Second
	basePause  = 10 * time.Second
)

func periodOf(f replica.Feed) time.Duration {
	return max(f.Retention/periodsPerRetention, periodMin).Truncate(time.Second)
}

// PositionBaseStore loads, stores and caches the snapshots (see positionBase) against which short feed
// positions are delta-encoded. Each member has one. It is safe for concurrent use.
type PositionBaseStore struct {
	Backend Backend
	Cluster Cluster
	byType  sync.Map // bucket type name -> *positionBaseCache
}

// positionBaseCache is a member's cache of the latest positionBase of one feed.
type positionBaseCache struct {
	feed uint64
	// newest is the positionBase that the member most recently fetched or stored.
	newest atomic.Pointer[positionBase]
	// found has the bases that streams have resumed from and still use, so that they share one copy.
	found struct {
		sync.Mutex
		byID map[baseID]weak.Pointer[positionBase]
	}
	// sem is a semaphore that a stream holds while it fetches or stores a positionBase. It guards the fields below.
	sem        chan struct{}
	lastPeriod time.Time
	failedAt   time.Time
}

func (b *PositionBaseStore) of(s Source) *positionBaseCache {
	if known, ok := b.byType.Load(s.Type); ok && known.(*positionBaseCache).feed == s.Feed.ID {
		return known.(*positionBaseCache)
	}
	f := &positionBaseCache{feed: s.Feed.ID, sem: make(chan struct{}, 1)}
	f.newest.Store(noBase)
	f.found.byID = make(map[baseID]weak.Pointer[positionBase])
	b.forgetEndedFeeds()
	b.byType.Store(s.Type, f) // a race here is harmless: it only repeats some reads
	return f
}

// forgetEndedFeeds removes the caches of deleted bucket types, and of feeds that were switched off.
func (b *PositionBaseStore) forgetEndedFeeds() {
	types := b.Cluster.State().BucketTypes
	for name := range b.byType.Range {
		if !types[name.(string)].Feed.IsOn() {
			b.byType.Delete(name)
		}
	}
}

// share returns the copy of a base that other streams use. If there is none, they will use this one.
func (f *positionBaseCache) share(base *positionBase) *positionBase {
	f.found.Lock()
	defer f.found.Unlock()
	if known := f.found.byID[base.baseID].Value(); known != nil {
		return known
	}
	maps.DeleteFunc(f.found.byID, func(_ baseID, p weak.Pointer[positionBase]) bool { return p.Value() == nil })
	f.found.byID[base.baseID] = weak.Make(base)
	return base
}

func (b *PositionBaseStore) key(s Source, period int64) strictKey {
	return strictKey{b.Backend, replica.ExpiringBucket, fmt.Sprintf("%s/%016x/%d", s.Type, s.Feed.ID, period)}
}

// find returns the positionBase with the given id, or noBase if it is no longer stored.
func (b *PositionBaseStore) find(ctx context.Context, s Source, id baseID) (*positionBase, error) {
	for _, known := range [...]*positionBase{noBase, b.of(s).newest.Load()} {
		if known.baseID == id {
			return known, nil
		}
	}
	encoded, _, err := b.key(s, id.period).get(ctx)
	if err != nil {
		return nil, replica.Errorf(replica.KindUnavailable,
			"reading the stored snapshot that the feed position refers to: %v", err)
	}
	if found := decodeBase(id.period, encoded, s.Partitions); found.baseID == id {
		return b.of(s).share(found), nil
	}
	return noBase, nil
}

// offer passes ever newer snapshots (see positionBase) to try, so that the caller can pick the one
// that best encodes a reader's position. It starts with the cached snapshot, and continues with
// those stored for later time periods. If a period has none, offer creates one, passes it, and
// stops.
//
// It stops earlier if try returns false for wantsMore, or if the next period began fewer than
// periodsOld periods ago.
func (b *PositionBaseStore) offer(
	ctx context.Context,
	m *ShortPositionCodec,
	at []replica.Position,
	try func(*positionBase) (periodsOld int, wantsMore bool),
) {
	f, length := b.of(m.source), periodOf(m.source.Feed)
	tried := f.newest.Load()
	periodsOld, wantsMore := try(tried)
	if !wantsMore {
		return
	}
	select {
	case f.sem <- struct{}{}:
		defer func() { <-f.sem }()
	case <-ctx.Done():
		return
	}
	if newest := f.newest.Load(); newest != tried {
		periodsOld, wantsMore = try(newest)
	}
	for wantsMore && (f.failedAt.IsZero() || clock.Now().Sub(f.failedAt) >= basePause) {
		now := b.Cluster.TimeOfDay().Latest.Truncate(length)
		period := now.Add(-(periodsBack - 1) * length)
		if !f.lastPeriod.Before(period) && !f.lastPeriod.After(now) {
			// lastPeriod is in the future if the clock was set back.
			period = f.lastPeriod.Truncate(length).Add(length)
		}
		if now.Sub(period) < time.Duration(periodsOld)*length {
			return
		}
		next, isNew, err := b.fill(ctx, m, at, period.Unix())
		if err != nil {
			if ctx.Err() == nil {
				f.failedAt = clock.Now()
			}
			return
		}
		f.lastPeriod = period
		f.newest.Store(next)
		periodsOld, wantsMore = try(next)
		wantsMore = wantsMore && !isNew
	}
}

// fill returns the positionBase that is stored for the given period, creating it if there is none.
func (b *PositionBaseStore) fill(
	ctx context.Context, m *ShortPositionCodec, at []replica.Position, period int64,
) (_ *positionBase, isNew bool, err error) {
	key := b.key(m.source, period)
	var encoded []byte
	load := func() {
		ctx, cancel := context.WithTimeout(ctx, baseWithin)
		defer cancel()
		encoded, _, err = key.get(ctx)
	}
	load()
	if err == nil && encoded == nil {
		expiry := b.Cluster.TimeOfDay().Latest.Add(m.source.Feed.Retention +
			periodsInUse*periodOf(m.source.Feed)).UnixMilli()
		encoded = encodeBase(expiry, b.present(ctx, m, at))
		isNew = true
		ctx, cancel := context.WithTimeout(ctx, baseWithin)
		defer cancel()
		err = key.write(ctx, replica.Write{Value: encoded, Expiry: expiry, IfAbsent: true})
		if replica.KindOf(err) == replica.KindPrecondition {
			load() // another member stored a base first
		}
	}
	return decodeBase(period, encoded, m.source.Partitions), isNew, err
}

// present returns the current version vector of each partition, for a new positionBase. It gets
// them from the owners that the reader follows, never from the reader's positions: a reader could
// forge those, and spoil the base for all others.
func (b *PositionBaseStore) present(
	ctx context.Context, m *ShortPositionCodec, at []replica.Position,
) [][]causal.Entry {
	ctx, cancel := context.WithTimeout(ctx, baseWithin)
	defer cancel()
	previous, entries := m.base, make([][]causal.Entry, len(at))
	if previous == noBase {
		previous = b.of(m.source).newest.Load()
	}
	_ = forEachConcurrently(m.source.all(), func(p ring.PartitionID) error {
		if present, err := m.source.presentPosition(ctx, b.Backend, p, at[p].Owner); err == nil {
			entries[p] = previous.nextEntries(p, present.Told, at[p])
		} else {
			entries[p] = previous.entries(p)
		}
		return nil
	})
	return entries
}
