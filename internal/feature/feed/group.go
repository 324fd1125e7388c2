package feed

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// heartbeatEvery is how often a reader renews its lease in the group's roster. A new reader gets its
	// partitions within two heartbeats.
	heartbeatEvery = time.Second
	// adjustEvery is how often an idle reader checks whether it has to take up or give up partitions.
	adjustEvery = heartbeatEvery / 4
	// leaseTTL is how long a reader may go without a heartbeat before the others take its partitions.
	// The reader itself gives up earlier, after renewWithin.
	leaseTTL    = 10 * time.Second
	renewWithin = 8 * time.Second
	// storeEvery is how often a reader's positions are stored. If its member dies, the changes
	// since the last store are delivered again.
	storeEvery = 5 * time.Second
	// storeWithin bounds storing the positions, so that an owner that is unreachable does not hold up the reader.
	storeWithin = 2 * time.Second
	// LeaveWithin is the timeout for storing a reader's final positions and removing it from its group,
	// after its stream has ended.
	LeaveWithin = 2 * storeWithin
	// checkEntryEvery is how often a reader checks the group's registry entry.
	checkEntryEvery = 5 * time.Second
	// HandleWithin is how long a reader may take to process one batch.
	HandleWithin = 5 * time.Minute
	// handleTarget is the processing time per batch that batches are sized for. It is long, because
	// smaller batches would only slow down a reader with a fixed cost per batch.
	handleTarget = 2 * time.Minute
)

var errLeaseLost = replica.Errorf(replica.KindUnavailable,
	"the reader has lost its place in the group, because this member could not renew its lease")

// Follow makes a reader join a group, and sends it the changes of its share of the partitions.
// Sink.Send must not return before the reader has handled the batch. Follow returns when ctx ends,
// or with an error.
func (g GroupManager) Follow(ctx context.Context, j Join, sink Sink) error {
	e, keys, err := g.open(ctx, j)
	if err != nil {
		return endOfStream(err, "the positions of the group can't be read")
	}
	r := &groupReader{cluster: g.Cluster, keys: keys, id: rand.Text(), sink: sink}
	r.open(g.Backend, j.Source, r)
	defer r.close()
	r.reader.changesMax = 1
	ctx, cancel := context.WithCancelCause(ctx)
	var background sync.WaitGroup
	background.Go(func() { cancel(g.watchEntry(ctx, j, e.ID)) })
	r.join(ctx, cancel, &background)
	cancel(r.run(ctx))
	background.Wait()
	r.leave(context.WithoutCancel(ctx))
	return context.Cause(ctx)
}

// watchEntry polls the group's registry entry. It returns when ctx ends, or when the group may no
// longer read.
func (g GroupManager) watchEntry(ctx context.Context, j Join, entryID string) error {
	for clock.Sleep(ctx, checkEntryEvery) {
		r, err := g.loadRegistry(ctx, j.Type)
		if err != nil {
			continue // keep reading even if the partition with the registry is unavailable
		}
		if err := r.check(j, entryID); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// groupReader is one reader of a group. One goroutine reads (run), and another renews the reader's
// lease (runHeartbeats).
type groupReader struct {
	cluster Cluster
	keys    groupStore
	id      string
	claim   pollClaim
	sink    Sink
	reader  *reader
	// handled holds the positions that the client has acknowledged but that are not stored yet. storeAt
	// is the time of the next store.
	handled *PositionTable
	storeAt time.Time

	mu struct {
		sync.Mutex
		// held lists the reader's partitions, and the field share is how many it should have. Invariant:
		// the group's roster assigns all of them to this reader, unless its lease was removed. Only
		// groupReader.heartbeat adds partitions, and only groupReader.run removes any.
		held  []ring.PartitionID
		share int
		// isShareSure is true if all other readers were seen to be alive. Otherwise some may be
		// dead, and this reader's share of the partitions may still grow.
		isShareSure bool
	}
}

// open prepares g to read the source s, and to pass its batches to sink. The caller has to call close.
func (g *groupReader) open(b Backend, s Source, sink Sink) {
	g.reader = newReader(b, s, sink, g.share)
	g.reader.load = g.keys.loadPosition
	g.reader.checkEvery = adjustEvery
	g.handled = g.reader.waits.newPositionTable(s)
}

func (g *groupReader) close() {
	g.handled.Clear()
	g.reader.close()
}

// join adds the reader to its group by starting its heartbeats in the background. If they stop, ctx
// is canceled. The call returns once the reader holds its lease, or ctx has ended.
func (g *groupReader) join(ctx context.Context, cancel context.CancelCauseFunc, background *sync.WaitGroup) {
	joined := make(chan struct{})
	background.Go(func() { cancel(g.runHeartbeats(ctx, joined)) })
	select {
	case <-joined:
	case <-ctx.Done():
	}
}

// runHeartbeats sends heartbeats until ctx ends or the lease is lost. It closes the given channel
// after the first successful heartbeat.
func (g *groupReader) runHeartbeats(ctx context.Context, joined chan<- struct{}) error {
	var seen heartbeatTracker
	for renewed, hasLease := clock.Now(), false; ; {
		began := clock.Now()
		within, cancel := context.WithTimeout(ctx, renewWithin-began.Sub(renewed))
		err := g.heartbeat(within, &seen, hasLease)
		isLate := within.Err() != nil
		cancel()
		switch {
		case err == nil:
			renewed = began
			if !hasLease {
				hasLease = true
				close(joined)
			}
		case isLate && !hasLease:
			return replica.Errorf(replica.KindUnavailable, "the reader can't join its group: %v", err)
		case isLate || err == error(errLeaseLost):
			return errLeaseLost
		}
		pause := max(heartbeatEvery-clock.Now().Sub(began), heartbeatEvery/4)
		if err != nil {
			pause = heartbeatEvery / 4
		}
		if !clock.Sleep(ctx, pause) {
			return context.Cause(ctx)
		}
	}
}

// heartbeat renews the reader's lease, removes the leases of silent readers, and takes free partitions.
func (g *groupReader) heartbeat(ctx context.Context, seen *heartbeatTracker, hasLease bool) error {
	g.mu.Lock()
	held := slices.Clone(g.mu.held)
	g.mu.Unlock()
	var own readerLease
	var share int
	var isSure bool
	if err := g.reader.waits.rosters.change(ctx, g.keys.key(rosterName), func(r groupRoster) (groupRoster, error) {
		if i := r.indexOf(g.id); hasLease && (i < 0 || r.Readers[i].Request != g.claim.request) {
			return r, errLeaseLost
		}
		var silent []string
		*seen, silent = seen.observe(r, clock.Now())
		now, partitions := g.cluster.TimeOfDay(), g.reader.source.Partitions
		silent = append(silent, r.without(g.id).lapsed(now)...)
		r = r.without(silent...)
		if g.claim != (pollClaim{}) {
			r, own, share, isSure = r.pollHeartbeat(g.id, g.claim, !hasLease, held, partitions, now)
		} else {
			r, own, share = r.heartbeat(g.id, held, partitions)
			isSure = seen.areAllAlive(append(silent, g.id)...)
		}
		return r, nil
	}); err != nil {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mu.share = share
	g.mu.isShareSure = isSure
	for _, p := range own.Partitions {
		if !slices.Contains(held, p) {
			g.mu.held = append(g.mu.held, p)
		}
	}
	return nil
}

func (g *groupReader) run(ctx context.Context) error {
	for ctx.Err() == nil {
		g.adjust(ctx)
		if err := g.reader.round(ctx); err != nil {
			return err
		}
		g.storeIfDue(ctx)
	}
	return nil
}

// adjust rebalances the reader: it starts reading newly assigned partitions, and gives up any
// beyond its fair share.
func (g *groupReader) adjust(ctx context.Context) {
	g.mu.Lock()
	held, share := slices.Clone(g.mu.held), g.mu.share
	g.mu.Unlock()
	if len(held) > share {
		g.store(ctx)
		surplus := held[share:]
		for _, p := range surplus {
			g.reader.remove(p)
			g.handled.delete(p)
		}
		g.mu.Lock()
		g.mu.held = slices.DeleteFunc(g.mu.held, func(p ring.PartitionID) bool { return slices.Contains(surplus, p) })
		g.mu.Unlock()
		held = held[:share]
	}
	for _, p := range held {
		if g.reader.cursors[p] == nil {
			g.reader.addStored(p)
		}
	}
}

func (g *groupReader) share() (partitions int, isSure bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.mu.share, g.mu.isShareSure
}

// Send implements Sink.
func (g *groupReader) Send(ctx context.Context, b Batch) error {
	began := clock.Now()
	if err := g.sink.Send(ctx, b); err != nil {
		return err
	}
	if n := len(b.Changes); n > 0 {
		// A stream begins with batches of one change, which grow with the reader's speed. So a slow reader
		// does not keep timing out on the same batch, as long as it can handle one change in time.
		g.reader.changesMax = nextBatchSize(g.reader.changesMax, n, clock.Now().Sub(began), handleTarget)
	}
	for p, at := range b.Positions {
		g.setHandled(p, at)
	}
	g.storeIfDue(ctx) // don't wait for the end of the round, which may take a slow reader hours
	return nil
}

// setHandled records a position that may be stored.
func (g *groupReader) setHandled(p ring.PartitionID, at replica.Position) {
	_ = g.handled.Set(p, at) // g.reader has passed the memory limit with it
}

// Check implements Sink.
func (g *groupReader) Check() error { return g.sink.Check() }

func (g *groupReader) storeIfDue(ctx context.Context) {
	if !clock.Now().Before(g.storeAt) {
		g.store(ctx)
	}
}

// store persists the positions in g.handled. Those that fail stay there for the next attempt.
func (g *groupReader) store(ctx context.Context) {
	g.storeAt = clock.Now().Add(storeEvery)
	partitions := g.handled.partitions()
	isStored := make([]bool, g.reader.source.Partitions)
	ctx, cancel := context.WithTimeout(ctx, storeWithin)
	defer cancel()
	_ = forEachConcurrently(partitions, func(p ring.PartitionID) error {
		isStored[p] = g.keys.storePosition(ctx, p, g.handled.Get(p)) == nil
		return nil
	})
	for _, p := range partitions {
		if isStored[p] {
			g.handled.delete(p)
		}
	}
}

// leave stores the reader's positions and removes its lease, so that the other readers can take
// over immediately. If that fails, they take over after leaseTTL, and more changes are delivered
// twice.
func (g *groupReader) leave(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, LeaveWithin)
	defer cancel()
	g.store(ctx)
	_ = g.keys.removeLease(ctx, &g.reader.waits.rosters, g.id)
}
