package coordinator

import (
	"context"
	"sync"

	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/executor"
)

// ScanRange reads one sorted page of a range from all of ask.Partitions together.
func (c *Coordinator) ScanRange(ctx context.Context, ask replica.MemberScan, o replica.Options) (quorum.Result, error) {
	config, err := c.rangeConfig(ctx, ask.Range)
	if err != nil {
		return quorum.Result{}, err
	}
	config.Partition = ask.Partitions[0]
	v, err := quorum.NewView(config, o)
	if err != nil {
		return quorum.Result{}, err
	}
	bucket := replica.Key{Type: ask.Range.Type, Bucket: ask.Range.Bucket}
	return c.time.checked(c.read(ctx, quorum.NewScan(v, ask), v, metrics.List, bucket))
}

// ReadRanges reads one page of a range of keys from each of the partitions.
func (c *Coordinator) ReadRanges(
	ctx context.Context, partitions []ring.PartitionID, ask replica.Range, o replica.Options,
) (quorum.Result, error) {
	config, err := c.rangeConfig(ctx, ask)
	if err != nil {
		return quorum.Result{}, err
	}
	views := make([]quorum.View, len(partitions))
	for i, p := range partitions {
		config.Partition = p
		views[i], err = quorum.NewView(config, o)
		if err != nil {
			return quorum.Result{}, err
		}
	}
	op := quorum.NewRangesRead(config.Agreed.Ring, config.Type, views, ask)
	return c.time.checked(c.read(ctx, op, views[0], metrics.List, replica.Key{Type: ask.Type, Bucket: ask.Bucket}))
}

// rangeConfig is like viewConfig, and also checks that the range's index exists.
func (c *Coordinator) rangeConfig(ctx context.Context, ask replica.Range) (quorum.ViewConfig, error) {
	config, err := c.viewConfig(ctx, ask.Type)
	if err == nil && ask.Index != "" && config.Type.CheckIndex(ask.Index) != nil {
		err = c.findIndex(ctx, ask)
	}
	return config, err
}

// findIndex looks for an index that this member does not know. It fetches the leader's cluster
// state, and returns an error if the index named in the request (ask) is not there either.
func (c *Coordinator) findIndex(ctx context.Context, ask replica.Range) error {
	if err := c.node.Refresh(ctx); err != nil {
		return replica.Errorf(replica.KindUnavailable,
			"the index %.200q is unknown to this member, and the leader could not be asked: %v", ask.Index, err)
	}
	t, _, err := c.BucketType(ctx, ask.Type)
	if err != nil {
		return err
	}
	return t.CheckIndex(ask.Index)
}

// rangeReadDriver drives an ordered.Fanout, which reads a range from several vnodes of this
// member. It needs a lock, because the answers come from several goroutines.
type rangeReadDriver struct {
	c     *Coordinator
	reply executor.Reply
	mu    struct {
		sync.Mutex
		gather ordered.Fanout
	}
}

// gather reads the range that env asks for from this member's own vnodes, and replies.
func (c *Coordinator) gather(env replica.Envelope, reply executor.Reply) {
	g := &rangeReadDriver{c: c, reply: reply}
	var first []ordered.VnodeRequest
	g.mu.gather, first = ordered.NewFanout(env, c.pool.Executors())
	g.ask(first)
}

func (g *rangeReadDriver) ask(asks []ordered.VnodeRequest) {
	for i := range asks {
		index := asks[i].Index
		g.c.submit(asks[i].Envelope, func(answer replica.Envelope) { g.take(index, answer) })
	}
}

func (g *rangeReadDriver) take(index int, answer replica.Envelope) {
	g.mu.Lock()
	more, whole := g.mu.gather.Take(index, answer.Message)
	g.mu.Unlock()
	g.ask(more)
	if whole != nil {
		answer.Message = whole
		g.reply(answer)
	}
}
