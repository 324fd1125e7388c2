package feed

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// basesBucket is the bucket of state.FeedGroupsType that has the bases, under the names TYPE/FEED/SLOT. Its name has more than 64
// bytes.
const basesBucket = "bases-of-short-positions-under-a-name-that-is-too-long-for-a-group"

const (
	// A feed has one slot for a base in each step of time. A retention has stepsPerRetention, unless they would be below stepMin.
	stepsPerRetention = 512
	stepMin           = 30 * time.Second
	// stepsBack is how long a slot can still be filled. So that many bases can follow each other closely.
	stepsBack = 16
	// stepsInUse is how long new positions may refer to a base. The base stays for one retention more.
	stepsInUse = 64
	// baseWithin bounds each stage of getting a base, which a stream waits for. After a failure, none waits for basePause.
	baseWithin = 3 * time.Second
	basePause  = 10 * time.Second
)

func stepOf(f replica.Feed) time.Duration {
	return max(f.Retention/stepsPerRetention, stepMin).Truncate(time.Second)
}

// Bases reads and stores the bases of short positions for one member. It is safe for concurrent use.
type Bases struct {
	Backend Backend
	Cluster Cluster
	byType  sync.Map // of *feedBases
}

// feedBases is what a member knows of the bases of one feed.
type feedBases struct {
	feed uint64
	// newest is the base in the last slot that the member has looked at.
	newest atomic.Pointer[base]
	// turn has an element while a stream looks for a base. That stream alone may use the fields below.
	turn     chan struct{}
	lastSlot time.Time
	failedAt time.Time
}

func (b *Bases) of(s Source) *feedBases {
	if known, ok := b.byType.Load(s.Type); ok && known.(*feedBases).feed == s.Feed.ID {
		return known.(*feedBases)
	}
	f := &feedBases{feed: s.Feed.ID, turn: make(chan struct{}, 1)}
	f.newest.Store(noBase)
	b.byType.Store(s.Type, f) // if two streams do that at once, they only repeat some reads
	return f
}

func (b *Bases) key(s Source, slot int64) strictKey {
	return strictKey{b.Backend, basesBucket, fmt.Sprintf("%s/%016x/%d", s.Type, s.Feed.ID, slot)}
}

// find returns a base, or noBase if the cluster no longer has it.
func (b *Bases) find(ctx context.Context, s Source, id baseID) (*base, error) {
	for _, known := range [...]*base{noBase, b.of(s).newest.Load()} {
		if known.baseID == id {
			return known, nil
		}
	}
	encoded, _, err := b.key(s, id.slot).get(ctx)
	if err != nil {
		return nil, replica.Errorf(replica.KindUnavailable, "the stored part of the position can't be read: %v", err)
	}
	if found := decodeBase(id.slot, encoded, s.Partitions); found.baseID == id {
		return found, nil
	}
	return noBase, nil
}

// offer calls try with the newest base, and then with those of the following slots. It fills the first slot that is empty, and
// ends there. Try returns how many steps old the next slot has to be, or false if it needs no further base.
func (b *Bases) offer(ctx context.Context, m *Bookmark, at []replica.Position, try func(*base) (stepsOld int, wantsMore bool)) {
	f, step := b.of(m.source), stepOf(m.source.Feed)
	tried := f.newest.Load()
	stepsOld, wantsMore := try(tried)
	if !wantsMore {
		return
	}
	select {
	case f.turn <- struct{}{}:
		defer func() { <-f.turn }()
	case <-ctx.Done():
		return
	}
	if newest := f.newest.Load(); newest != tried {
		stepsOld, wantsMore = try(newest)
	}
	for wantsMore && (f.failedAt.IsZero() || clock.Now().Sub(f.failedAt) >= basePause) {
		now := b.Cluster.TimeOfDay().Latest.Truncate(step)
		slot := now.Add(-(stepsBack - 1) * step)
		if !f.lastSlot.Before(slot) && !f.lastSlot.After(now) { // it is after now if the clock was set back
			slot = f.lastSlot.Truncate(step).Add(step)
		}
		if now.Sub(slot) < time.Duration(stepsOld)*step {
			return
		}
		next, isNew, err := b.fill(ctx, m, at, slot.Unix())
		if err != nil {
			if ctx.Err() == nil {
				f.failedAt = clock.Now()
			}
			return
		}
		f.lastSlot = slot
		f.newest.Store(next)
		stepsOld, wantsMore = try(next)
		wantsMore = wantsMore && !isNew
	}
}

// fill returns the base in a slot. If there is none, it stores one.
func (b *Bases) fill(ctx context.Context, m *Bookmark, at []replica.Position, slot int64) (_ *base, isNew bool, err error) {
	key := b.key(m.source, slot)
	var encoded []byte
	load := func() {
		ctx, cancel := context.WithTimeout(ctx, baseWithin)
		defer cancel()
		encoded, _, err = key.get(ctx)
	}
	if load(); err == nil && encoded == nil {
		expiry := b.Cluster.TimeOfDay().Latest.Add(m.source.Feed.Retention + stepsInUse*stepOf(m.source.Feed)).UnixMilli()
		encoded, isNew = encodeBase(expiry, b.present(ctx, m, at)), true
		ctx, cancel := context.WithTimeout(ctx, baseWithin)
		defer cancel()
		if err = key.write(ctx, replica.Write{Value: encoded, Expiry: expiry, IfAbsent: true}); replica.KindOf(err) == replica.KindPrecondition {
			load() // another member was faster
		}
	}
	return decodeBase(slot, encoded, m.source.Partitions), isNew, err
}

// present returns the entries of a new base. They come from the reader's sources, and never from its positions: a reader could
// make those up, and spoil the base for all others.
func (b *Bases) present(ctx context.Context, m *Bookmark, at []replica.Position) [][]causal.Entry {
	ctx, cancel := context.WithTimeout(ctx, baseWithin)
	defer cancel()
	previous, entries := m.base, make([][]causal.Entry, len(at))
	if previous == noBase {
		previous = b.of(m.source).newest.Load()
	}
	_ = each(m.source.all(), func(p ring.PartitionID) error {
		if present, err := m.source.presentPosition(ctx, b.Backend, p, at[p].Owner); err == nil {
			entries[p] = previous.nextEntries(p, present.Told, at[p])
		} else {
			entries[p] = previous.entries(p)
		}
		return nil
	})
	return entries
}
