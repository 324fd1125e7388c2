package blocking

import (
	"context"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Host is the simulated member of a Process. It calls nothing back once that member has ended.
type Host interface {
	State() *state.State
	Now() time.Time
	Later(d time.Duration, do func())
	// Wall, UntilTick and NewRequestID are as in mirror.Runtime.
	Wall() time.Time
	UntilTick(interval time.Duration) time.Duration
	NewRequestID() causal.RequestID
	// Request carries out the op that begin returns for a view of a partition.
	Request(
		bucketType string,
		p ring.PartitionID,
		o replica.Options,
		begin func(quorum.View) quorum.Op,
		done func(quorum.Result),
	)
	// TouchedAt returns when some member of the site last changed a key of the mirrored type in a partition.
	TouchedAt(p ring.PartitionID) time.Time
}

func (p *Process) request(
	ctx context.Context, bucketType string, in ring.PartitionID, o replica.Options, begin func(quorum.View) quorum.Op,
) (quorum.Result, error) {
	r, err := await(ctx, p, func(done func(quorum.Result)) { p.Request(bucketType, in, o, begin, done) })
	switch {
	case err != nil:
		return quorum.Result{}, err
	case r.Err != nil:
		return quorum.Result{}, r.Err
	}
	return r, nil
}

// Get implements mirror.Member.
func (p *Process) Get(ctx context.Context, g replica.Get) (quorum.Result, error) {
	return p.request(ctx, g.Key.Type, p.State().Partition(g.Key), g.Options, func(v quorum.View) quorum.Op {
		return quorum.NewRead(v, g.Key)
	})
}

// Write implements mirror.Member.
func (p *Process) Write(ctx context.Context, w replica.Write) (quorum.Result, error) {
	return p.request(ctx, w.Key.Type, p.State().Partition(w.Key), w.Options, func(v quorum.View) quorum.Op {
		return quorum.NewWrite(v, w, false)
	})
}

// List implements mirror.Member.
func (p *Process) List(
	ctx context.Context, in ring.PartitionID, ask replica.List, o replica.Options,
) (quorum.List, error) {
	r, err := p.request(ctx, ask.Type, in, o, func(v quorum.View) quorum.Op { return quorum.NewListPage(v, ask) })
	return r.List, err
}

// ReadRanges implements mirror.Member.
func (p *Process) ReadRanges(
	ctx context.Context, partitions []ring.PartitionID, ask replica.Range, o replica.Options,
) (all []quorum.Parts, _ error) {
	for _, in := range partitions {
		r, err := p.request(ctx, ask.Type, in, o, func(v quorum.View) quorum.Op {
			return quorum.NewRangesRead(p.State().Ring, p.State().BucketTypes[ask.Type], []quorum.View{v}, ask)
		})
		if err != nil {
			return nil, err
		}
		all = append(all, r.Ranges...)
	}
	return all, nil
}

// Changes implements mirror.Member.
func (p *Process) Changes(ctx context.Context, in ring.PartitionID, ask replica.Changes) (quorum.Changes, error) {
	r, err := p.request(ctx, ask.Type, in, quorum.ChangesOptions, func(v quorum.View) quorum.Op {
		return quorum.NewChanges(v, ask)
	})
	if err != nil {
		return quorum.Changes{}, err
	}
	return *r.Changes, nil
}

// FeedType implements mirror.Member.
func (p *Process) FeedType(_ context.Context, name string) (replica.BucketType, error) {
	return p.State().BucketTypes[name], nil
}

// TimeOfDay implements mirror.Member.
func (p *Process) TimeOfDay() clock.Span { return clock.Exactly(p.Now()) }
