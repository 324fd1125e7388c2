package quorum

import (
	"time"

	"github.com/ringd/ringd/quorum/liveness"
	"github.com/ringd/ringd/replica"
)

// transactForward sends a transaction to the coordinator of its keys' joint writes, once. If the
// coordinator does not take it, the result has no transaction, and the caller takes locks.
type transactForward struct {
	view        JointView
	plan        JointPlan
	transaction *replica.Transact
	// isRepeatable is true if the client may retry the transaction after an unknown outcome.
	isRepeatable bool
}

// NewTransactForward returns the op that has the coordinator in the plan carry out t.
func NewTransactForward(v JointView, plan JointPlan, t *replica.Transact, isRepeatable bool) Op {
	return &transactForward{view: v, plan: plan, transaction: t, isRepeatable: isRepeatable}
}

const coordinatorSilent = "the member that commits the transaction has not answered"

// Step implements Op.
func (f *transactForward) Step(now time.Time, e replica.Event) Effects {
	fx := Effects{Epoch: f.plan.epoch, Deadline: f.view.Deadline, Tick: earliest(f.view.Deadline, now.Add(jointTick))}
	coordinator := f.plan.Owners.Coordinator()
	switch e := e.(type) {
	case replica.Begin:
		fx.Sends = []replica.Send{{To: coordinator, Partition: &f.plan.keys[0].Partition, Message: *f.transaction}}
	case replica.Answer:
		return ended(resultOfForwarded(e.Message))
	case replica.Lost:
		if e.Sent {
			return ended(inDoubt(coordinatorSilent))
		}
		return ended(Result{})
	case replica.Tick:
		// A retry takes locks, and so needs no coordinator. Without one, waiting is the only chance.
		hasFailed := f.view.Peers.CoordinatorHealth(now, coordinator, f.plan.Owners[:], true) == liveness.Failed
		if hasFailed && f.isRepeatable || !now.Before(f.view.Deadline) {
			return ended(inDoubt(coordinatorSilent))
		}
	}
	return fx
}

func resultOfForwarded(m replica.Message) Result {
	switch m := m.(type) {
	case replica.TransactAnswer:
		return Result{Transactions: []*replica.TransactAnswer{&m}}
	case replica.Failure:
		if m.Err.Kind == replica.KindUnavailable && !m.Err.MaybeApplied {
			return Result{} // the coordinator may be starting, stopping, or cut off from the other owners
		}
		return Result{Err: m.Err}
	}
	return inDoubt(coordinatorSilent)
}
