package coordinator

import (
	"context"

	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// PutNewKeys writes several keys of one partition together, as far as they are new. See quorum.NewPutOfNewKeys.
func (c *Coordinator) PutNewKeys(ctx context.Context, writes []replica.Write) (quorum.Result, error) {
	first := &writes[0]
	v, err := c.view(ctx, first.Key, first.Options)
	if err != nil {
		// Each put gets this error when it comes by itself.
		return quorum.Result{Written: make([]replica.WriteResult, len(writes))}, nil
	}
	return Await(func(done func(quorum.Result, error)) {
		c.launch(quorum.NewPutOfNewKeys(v, writes), v, waiter{ctx, metrics.Put, first.Key, done})
	})
}
