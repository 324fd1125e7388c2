package coordinator

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// Inspect reads a key from each owner, without merging the answers.
func (c *Coordinator) Inspect(ctx context.Context, k replica.Key) ([]reports.Copy, error) {
	v, err := c.view(ctx, k, replica.Options{})
	if err != nil {
		return nil, err
	}
	copies := make([]reports.Copy, len(v.Owners))
	var asked sync.WaitGroup
	for i, o := range v.Owners {
		copies[i].Owner = o.ID
		env := replica.Envelope{
			From:      c.self,
			To:        o.ID,
			Epoch:     v.Epoch,
			Partition: v.Partition,
			Deadline:  v.Deadline,
			Message:   replica.Read{Key: k, Full: true},
		}
		done := make(chan replica.Message, 1)
		if o.ID == c.self {
			c.AskLocal(env, func(a replica.Envelope) { done <- a.Message })
		} else {
			c.peers.Send(env, func(a replica.Envelope, err error) {
				if refusal, ok := errors.AsType[*replica.Error](err); ok {
					a.Message = replica.Failure{Err: refusal}
				} else if err != nil {
					a.Message = replica.Failure{Err: replica.Errorf(replica.KindInternal, "%v", err)}
				}
				done <- a.Message
			})
		}
		asked.Go(func() {
			select {
			case m := <-done:
				copies[i].Object, copies[i].Bytes, copies[i].Err = objectOf(m)
			case <-time.After(time.Until(v.Deadline)):
				copies[i].Err = replica.Errorf(replica.KindUnknown, "no answer in time from the owner")
			case <-ctx.Done():
				copies[i].Err = replica.Errorf(replica.KindUnknown, "no answer in time from the owner")
			}
		})
	}
	asked.Wait()
	return copies, nil
}

func objectOf(m replica.Message) (causal.Object, int, error) {
	switch m := m.(type) {
	case replica.ReadAnswer:
		if len(m.Object) == 0 {
			return causal.Object{}, 0, nil
		}
		o, err := causal.DecodeObject(m.Object)
		return o, len(m.Object), err
	case replica.Failure:
		return causal.Object{}, 0, m.Err
	}
	return causal.Object{}, 0, replica.Errorf(replica.KindInternal, "an owner answered a read with %T", m)
}
