package coordinator

import (
	"context"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/monitor/tracing"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// strictRead is the read of a strict key. Reads that start together are sent as one batch (see
// batchDriver).
type strictRead struct {
	waiter
	deadline time.Time
	options  replica.Options
	majority int
	// readBytesMax limits the size of the values that the read fetches, and answerBytesMax the size of
	// its result. See quorum.View.
	readBytesMax, answerBytesMax int
	// showsLocks makes the read return a key as it is stored, even if a transaction has locked it.
	// Otherwise the read looks up that transaction's outcome.
	showsLocks bool
}

// newStrictRead returns a strictRead for the request g. It returns false if the bucket type is
// unknown or not strict (linearizable), or if the options are invalid.
func newStrictRead(
	ctx context.Context, clusterState *state.State, g *replica.Get, done func(quorum.Result, error),
) (*strictRead, bool) {
	t, _ := clusterState.BucketType(g.Key.Type)
	if !t.Linearizable || !clusterState.Ring.HasOwners() {
		return nil, false
	}
	q, err := replica.Resolve(t, g.Options)
	if err != nil {
		return nil, false
	}
	r := &strictRead{
		waiter:         waiter{ctx, metrics.Get, g.Key, done},
		deadline:       clock.Now().Add(q.Timeout),
		options:        g.Options,
		majority:       q.R,
		readBytesMax:   largeReadBytes,
		answerBytesMax: g.BytesMax,
	}
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(r.deadline) {
		r.deadline = deadline
	}
	return r, true
}

// BeginGets is like BeginGet for n keys, and starts their reads immediately. get(i) returns the
// i-th read and its callback.
func (c *Coordinator) BeginGets(ctx context.Context, n int, get func(i int) (replica.Get, func(quorum.Result, error))) {
	clusterState, reads := c.node.State(), make([]*strictRead, 0, n)
	for i := range n {
		g, done := get(i)
		if r, ok := newStrictRead(ctx, clusterState, &g, done); ok {
			reads = append(reads, r)
		} else {
			c.beginUnbatchedGet(ctx, g, done)
		}
	}
	c.beginTogether(reads, nil)
}

// beginWave starts the client reads that readWaves has collected for batching.
func (c *Coordinator) beginWave(reads []*strictRead) { c.beginTogether(reads, c.readWaves.Done) }

// beginTogether starts the given reads, and batches those that are compatible. The optional
// callback ended(n) is called whenever n reads have finished or dropped out of their batch.
func (c *Coordinator) beginTogether(reads []*strictRead, ended func(n int)) {
	clusterState, now := c.node.State(), clock.Now()
	c.hedges.earn(len(reads))
	for len(reads) > 0 {
		first, n := reads[0], 1
		for i := 1; i < len(reads) && n < replica.ReadsKeysMax; i++ {
			r := reads[i]
			if r.key.Type == first.key.Type && r.readBytesMax == first.readBytesMax && r.majority == first.majority {
				reads[i], reads[n] = reads[n], r
				n++
			}
		}
		alone := reads[:n]
		if t, _ := clusterState.BucketType(first.key.Type); n > 1 && t.Linearizable {
			alone = c.beginBatch(clusterState, t, now, slices.Clip(reads[:n]), ended)
		}
		for _, r := range alone {
			if done := r.done; ended != nil {
				r.done = func(result quorum.Result, err error) {
					ended(1)
					done(result, err)
				}
			}
			c.readUnbatched(r, nil)
		}
		reads = reads[n:]
	}
}

// readUnbatched starts an ordinary, unbatched read, and does not block. If the read was first tried in
// a batch, l is its trace timeline so far.
func (c *Coordinator) readUnbatched(r *strictRead, l *tracing.Timeline) {
	v, err := c.currentView(r.key, r.options)
	if err != nil {
		now := clock.Now()
		l.Decided(now, replica.AsError(err))
		l.End(now)
		r.done(quorum.Result{}, err)
		return
	}
	v.Deadline = r.deadline
	v.ReadBytesMax = r.readBytesMax
	v.AnswerBytesMax = r.answerBytesMax
	now := clock.Now()
	c.latency.avoidStalled(now, &v)
	w := r.waiter
	if !r.showsLocks {
		w.done = c.withIntentResolution(w.ctx, w.key, v.Deadline, w.done)
	}
	if l == nil {
		l = c.beginTimeline(now, &w, v.Partition)
	}
	c.launchWith(l, nil, quorum.NewRead(v, w.key), v, w)
}

// currentView is like c.view, but never fetches a newer cluster state. Use it only for a bucket type
// that this member has already seen.
func (c *Coordinator) currentView(k replica.Key, o replica.Options) (quorum.View, error) {
	clusterState := c.node.State()
	t, ok := clusterState.BucketType(k.Type)
	if !ok {
		return quorum.View{}, replica.NoBucketType(k.Type)
	}
	return c.viewIn(c.configOf(clusterState, t), clusterState.Partition(k), o)
}
