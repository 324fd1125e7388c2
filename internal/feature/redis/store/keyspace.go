package store

import (
	"context"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/ring"
)

const (
	// Counting the keys of a database stops at any of these limits, and extrapolates the rest.
	countedKeysetsMax = 10_000
	countedBytesMax   = 8 << 20
	countWithin       = 2 * time.Second
	// Key counts are cached for recountFactor times as long as counting took, clamped to
	// [recountAfterMin, recountAfterMax]. This keeps frequent INFO requests cheap.
	recountFactor                    = 100
	recountAfterMin, recountAfterMax = time.Second, time.Minute
)

// KeyCounts holds the key counts of each database.
type KeyCounts = [redisdb.Count]keyset.KeyCounts

// A keyCounter counts the keys of all databases in the background, on demand, and caches the
// result.
type keyCounter struct {
	mu struct {
		sync.Mutex
		tallies KeyCounts
		// began is when the last count began, and due is when its result becomes stale.
		began, due time.Time
		// ended is closed when counting finishes. It is nil unless counting is in progress.
		ended chan struct{}
	}
}

// KeyCounts returns the latest key counts, which are zero if counting failed. If they are stale, it
// starts a new count, and waits until that count ends or has run for timeout. The count's reads
// carry the values of ctx.
func (s *Store) KeyCounts(ctx context.Context, timeout time.Duration) KeyCounts {
	if !s.isPrepared() || !s.calls.Enter() {
		return KeyCounts{}
	}
	mu := &s.keyCounter.mu
	mu.Lock()
	if now := clock.Now(); mu.ended == nil && !now.Before(mu.due) {
		mu.began = now
		mu.ended = make(chan struct{})
		s.spawn(func() { s.recountKeys(context.WithoutCancel(ctx)) })
	}
	began, ended := mu.began, mu.ended
	mu.Unlock()
	s.calls.Leave()
	if ended != nil {
		select {
		case <-ended:
		case <-ctx.Done():
		case <-time.After(timeout - time.Since(began)):
		}
	}
	mu.Lock()
	defer mu.Unlock()
	return mu.tallies
}

func (s *Store) recountKeys(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.closing, cancel)()
	var counts KeyCounts
	err := s.each(len(counts), func(db int) (err error) {
		counts[db], err = databaseWalk{store: s, ctx: ctx, db: db}.countKeys()
		return err
	})
	if err != nil {
		counts = KeyCounts{}
	}
	mu := &s.keyCounter.mu
	mu.Lock()
	defer mu.Unlock()
	close(mu.ended)
	mu.tallies, mu.ended = counts, nil
	mu.due = clock.Now().Add(min(max(recountFactor*time.Since(mu.began), recountAfterMin), recountAfterMax))
}

// countKeys counts the keys of the database, extrapolating if it is large. Keys are spread evenly
// over the cursor space by hashing, so the start of a scan is an unbiased sample.
func (w databaseWalk) countKeys() (whole keyset.KeyCounts, _ error) {
	world, err := w.store.world()
	if err != nil {
		return whole, err
	}
	var sample keyset.KeyCounts
	end := cursorAt(ring.PartitionID(w.store.member.State().Ring.Partitions()), 0)
	reached := end
	keysets := 0
	bytes := 0
	isTimeUp := timeLimit(countWithin)
	err = w.from(0, pageRecordsMax, func(at scanCursor, g *listedKeyset) bool {
		if at > 0 && (keysets >= countedKeysetsMax || bytes >= countedBytesMax || isTimeUp()) {
			reached = at
			return false
		}
		if len(g.found.value) > 0 {
			t, loaded := g.countKeys(world.Earliest)
			sample.Add(t, 1)
			keysets++
			bytes += len(g.found.value) + loaded
		}
		return true
	})
	whole.Add(sample, float64(end)/float64(reached))
	return whole, err
}

// countKeys decodes the keyset and counts its keys. On failure it sets g.err, which ends the
// database scan.
func (g *listedKeyset) countKeys(now time.Time) (t keyset.KeyCounts, bytes int) {
	g.keyset, g.err = g.decode()
	if g.err == nil {
		t, bytes, g.err = g.keyset.CountKeys(now)
	}
	return t, bytes
}
