package member

import (
	"context"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

var _ request.NewKeysWriter = (*Member)(nil)

// PutNewKeys implements request.NewKeysWriter. Each put that it does not leave out counts as a request in the metrics.
func (m *Member) PutNewKeys(ctx context.Context, writes []replica.Write) ([]replica.WriteResult, error) {
	c, leave, err := m.enter()
	if err != nil {
		return nil, err
	}
	defer leave()
	began := clock.Now()
	r, err := c.putNewKeys(ctx, writes)
	for i := range writes {
		if w := &writes[i]; err != nil || !r.Written[i].Context.Empty() {
			m.observer.observe(observed{ctx: ctx, op: metrics.Put, key: w.Key, bytes: len(w.Value), began: began}, new(quorum.Result), err)
		}
	}
	return r.Written, err
}

func (c *coordinator) putNewKeys(ctx context.Context, writes []replica.Write) (quorum.Result, error) {
	first := &writes[0]
	v, err := c.view(ctx, first.Key, first.Options)
	if err != nil {
		// Each put gets this error when it comes by itself.
		return quorum.Result{Written: make([]replica.WriteResult, len(writes))}, nil
	}
	return await(func(done func(quorum.Result, error)) {
		c.launch(quorum.NewPutOfNewKeys(v, writes), v, waiter{ctx, metrics.Put, first.Key, done})
	})
}
