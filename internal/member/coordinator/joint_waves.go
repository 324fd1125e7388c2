package coordinator

import (
	"context"
	"slices"

	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// Most of a joint write's cost is the same for any number of keys: its records, messages and syncs, and
// its way through the executors. So under load, batches of transactions on unrelated keys share one.

// jointsInFlightMin is how many batches are in flight before the next ones wait for a wave. With two, one
// can sync its pending record while the other is offered.
const jointsInFlightMin = 2

// jointRequest is a batch of transactions that waits for a joint write.
type jointRequest struct {
	host         *transactionHost
	plan         quorum.JointPlan
	transactions []replica.JointTransaction
	result       chan quorum.Result // buffered, with capacity 1
}

func (m *transactionHost) CommitJointly(
	plan quorum.JointPlan, transactions []replica.JointTransaction, mayShare bool,
) quorum.Result {
	r := &jointRequest{host: m, plan: plan, transactions: transactions, result: make(chan quorum.Result, 1)}
	if mayShare {
		m.c.jointWaves.Add(r)
	} else {
		m.c.beginJoint(plan, []*jointRequest{r}, func() {})
	}
	select {
	case result := <-r.result:
		return result
	case <-m.steps.Done():
		w := waiter{ctx: m.steps, kind: metrics.Put}
		return quorum.Result{Err: w.contextError()}
	}
}

// beginJointWave begins as few joint writes as can take the given requests.
func (c *Coordinator) beginJointWave(wave []*jointRequest) {
	for len(wave) > 0 {
		plan, shared := wave[0].plan, []*jointRequest{wave[0]}
		wave = slices.DeleteFunc(wave[1:], func(r *jointRequest) bool {
			fits := plan.Add(r.plan)
			if fits {
				shared = append(shared, r)
			}
			return fits
		})
		c.beginJoint(plan, shared, func() { c.jointWaves.Done(len(shared)) })
	}
}

// beginJoint begins one joint write for the given requests, and calls done once they have their results.
func (c *Coordinator) beginJoint(plan quorum.JointPlan, requests []*jointRequest, done func()) {
	first := requests[0].host
	deadline := first.deadline
	var transactions []replica.JointTransaction
	for _, r := range requests {
		transactions = append(transactions, r.transactions...)
		if r.host.deadline.After(deadline) {
			deadline = r.host.deadline
		}
	}
	// The op keeps the deadline itself, and outlasts any one request.
	w := waiter{ctx: context.WithoutCancel(first.caller), kind: metrics.Put, key: first.primary}
	w.done = func(all quorum.Result, _ error) {
		for _, r := range requests {
			own := all
			if len(all.Transactions) > 0 {
				own.Transactions, all.Transactions = all.Transactions[:len(r.transactions)], all.Transactions[len(r.transactions):]
			}
			r.result <- own
		}
		done()
	}
	c.launch(stoppableOp{quorum.NewJointWrite(c.jointView(deadline), plan, transactions), c}, quorum.View{}, w)
}
