package coordinator

import (
	"context"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// allowJointsWithin bounds one attempt to allow joint writes in the cluster state, and allowJointsEvery is
// the pause after it.
const (
	allowJointsWithin = 5 * time.Second
	allowJointsEvery  = time.Second
)

// RunJoints finishes the joint writes that were unfinished when the member started. It also allows joint
// writes in the cluster state once a transaction could use one. When ctx ends, it ends all joint writes.
func (c *Coordinator) RunJoints(ctx context.Context) {
	defer c.hasStopped.Store(true)
	if c.pool != nil {
		for _, pending := range c.pool.ResumeJoints() {
			op := quorum.NewJointRecovery(c.jointView(time.Time{}), pending)
			c.launch(stoppableOp{op, c}, quorum.View{}, waiter{ctx: ctx, kind: metrics.Put})
		}
	}
	for {
		select {
		case <-c.wantsJoints:
			c.allowJoints(ctx)
		case <-ctx.Done():
			return
		}
	}
}

func (c *Coordinator) allowJoints(ctx context.Context) {
	if s := c.node.State(); s.HasJointWrites || !s.Has(state.CapabilityJointWrites) {
		return
	}
	attempt, cancel := context.WithTimeout(ctx, allowJointsWithin)
	defer cancel()
	if err := c.node.Apply(attempt, state.Command{BeginJointWrites: true}); err != nil {
		clock.Sleep(ctx, allowJointsEvery) // transactions take locks meanwhile, and ask again
	}
}

func (c *Coordinator) jointView(deadline time.Time) quorum.JointView {
	return quorum.JointView{Self: c.self, Latest: c.latest, Peers: c, Deadline: deadline}
}

// SetNoRoomAt implements quorum.JointPeers.
func (c *Coordinator) SetNoRoomAt(t time.Time) { c.noRoomAt.Store(t) }

// NoRoomAt implements quorum.JointPeers.
func (c *Coordinator) NoRoomAt() time.Time {
	t, _ := c.noRoomAt.Load().(time.Time)
	return t
}

func (c *Coordinator) askForJoints() {
	select {
	case c.wantsJoints <- struct{}{}:
	default:
	}
}

// JointCoordinator returns the member that can commit a joint write of the keys now, if there is one. If
// only the cluster state is in the way, it has that changed in the background.
func (c *Coordinator) JointCoordinator(keys []replica.Key) (_ ring.MemberID, ok bool) {
	v := c.jointView(time.Time{})
	plan, ok := v.Plan(clock.Now(), keys)
	if ok && !plan.IsAllowed {
		c.askForJoints()
	}
	return plan.Owners.Coordinator(), ok && plan.IsAllowed
}

// WriteJointly tries t in one joint write, and never takes locks. t must have one condition on each of its
// keys. The answer is nil if t was left out, or if this member is not its coordinator. An error means that
// the outcome is unknown.
//
// The joint write begins before the deadline or never. So it joins no wave, which has the latest of many.
func (c *Coordinator) WriteJointly(
	ctx context.Context, t *replica.Transact, deadline time.Time,
) (*replica.TransactAnswer, error) {
	keys := make([]replica.Key, len(t.Conditions))
	for i := range keys {
		keys[i] = t.Conditions[i].Key
	}
	v := c.jointView(deadline)
	plan, ok := v.Plan(clock.Now(), keys)
	if !ok || !plan.IsAllowed || plan.Owners.Coordinator() != c.self {
		return nil, nil
	}
	m, cancel := c.strictMember(ctx, deadline, 0)
	defer cancel()
	m.primary = keys[0]
	switch result := m.CommitJointly(plan, []replica.JointTransaction{{Transact: t, Primary: m.primary}}, false); {
	case result.Err != nil:
		return nil, result.Err
	case len(result.Transactions) > 0:
		return result.Transactions[0], nil
	}
	return nil, nil
}

// stoppableOp is an op without an end of its own, which ends when the member has stopped.
type stoppableOp struct {
	quorum.Op
	c *Coordinator
}

// Step implements quorum.Op.
func (o stoppableOp) Step(now time.Time, e replica.Event) quorum.Effects {
	if _, isTick := e.(replica.Tick); !isTick || !o.c.hasStopped.Load() {
		return o.Op.Step(now, e)
	}
	stopped := &replica.Error{Kind: replica.KindUnknown, MaybeApplied: true, Message: "the member is stopping"}
	return quorum.Effects{Result: &quorum.Result{Err: stopped}, Finished: true}
}

func (m *transactionHost) JointView() quorum.JointView { return m.c.jointView(m.deadline) }

func (m *transactionHost) Run(op quorum.Op) quorum.Result {
	w := waiter{ctx: m.steps, kind: metrics.Put, key: m.primary}
	result, err := Await(func(done func(quorum.Result, error)) {
		w.done = done
		m.c.launch(op, quorum.View{}, w)
	})
	if err != nil {
		result.Err = replica.AsError(err)
	}
	return result
}

func (m *transactionHost) AllowJointWrites() { m.c.askForJoints() }

func (m *transactionHost) CountJoint(transactions int) {
	m.c.metrics.JointTransactions.Add(int64(transactions))
}
