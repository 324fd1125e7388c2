package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/txn/strict"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// This file adds joint writes to the runs WithJoints.

// crashEvery is the number of steps of joint writes after which one, on average, ends in a crash.
const crashEvery = 150

func (w *world) hasJoints() bool { return w.config.Workloads == WithJoints }

// alignStrictKeys renames the lasting strict keys so that they begin with the same owners. The last one
// shares the partition of the first.
func (w *world) alignStrictKeys() {
	first := w.strictKeys[0]
	ownersOf := func(k *strictKey) ring.JointOwners {
		owners, _ := ring.JointOwnersOf(k.ownersIn(w.raft.state.Ring))
		return owners
	}
	for i, k := range w.strictKeys[1:] {
		fits := func() bool {
			return ownersOf(k) == ownersOf(first) && (i < lastingStrictKeys-2 || k.partition() == first.partition())
		}
		for n := 0; !fits(); n++ {
			k.key.Key = fmt.Sprintf("s%d-%d", i+1, n)
		}
	}
}

// executorCount returns the number of executors for a start of the member. With joint writes it varies,
// because their records have to suit any number.
func (m *member) executorCount() int {
	if m.w.hasJoints() {
		return 1 + m.w.rng.IntN(4)
	}
	return executorsPerMember
}

// loadJoints returns the member's unfinished joint writes. It reports false if the disk has failed.
func (m *member) loadJoints() (vnode.Joints, bool) {
	if !m.state.HasJointWrites {
		return vnode.Joints{}, true
	}
	hadRecords := m.hasJointRecords()
	joints, err := vnode.LoadJoints(m.disk, m.id, m.installed())
	if len(joints.Pending) > 0 {
		m.reach("joint: start with a pending record")
	} else if hadRecords {
		m.reach("joint: start with a decided record")
	}
	return joints, err == nil
}

func (m *member) hasJointRecords() (found bool) {
	all := storage.JointsRange()
	_ = m.disk.Scan(all.Lower, all.Upper, func(_, _ []byte) bool {
		found = true
		return false
	})
	return found
}

// corruptJointRecord flips a bit in one of the member's records of joint writes, and reports whether it has any.
func (m *member) corruptJointRecord() bool {
	b := new(storage.Batch)
	all := storage.JointsRange()
	_ = m.disk.Scan(all.Lower, all.Upper, func(key, value []byte) bool {
		value = slices.Clone(value)
		value[m.w.rng.IntN(len(value))] ^= 1 << m.w.rng.IntN(8)
		b.Set(slices.Clone(key), value)
		return false
	})
	if b.Len() == 0 {
		return false
	}
	m.apply(b)
	m.reach("joint: corrupt record")
	return true
}

// pass hands a joint write to its next executor.
func (m *member) pass(p vnode.Pass) {
	m.reach("joint: passed to another executor")
	x := m.executors[p.To]
	x.mailbox = append(x.mailbox, p)
	m.wake(x)
	m.mayCrashInJoint()
}

// mayCrashInJoint sometimes has the member crash before its next step. It may stay down for a while.
func (m *member) mayCrashInJoint() {
	w := m.w
	if w.healed || w.rng.IntN(crashEvery) > 0 {
		return
	}
	w.after(0, func() {
		if !m.serving() || w.healed {
			return
		}
		w.reach("joint: crash between two steps")
		m.crash()
		if w.chance(50) {
			m.start()
		} else {
			w.restart(m)
		}
	})
}

// checkingAcceptance returns a function that checks an acceptor's answer to an offer, and passes it to reply.
func (w *world) checkingAcceptance(offer replica.JointOffer, reply func(replica.Message)) func(replica.Message) {
	return func(answer replica.Message) {
		if _, isAccepted := answer.(replica.Accepted); isAccepted {
			for _, state := range offer.States {
				w.strictKey(state.Key).checkAccepted(state.Object)
			}
		}
		reply(answer)
	}
}

// observeJoint checks and counts a message of a joint write.
func (m *member) observeJoint(s replica.Send) {
	switch message := s.Message.(type) {
	case replica.JointOffer:
		for _, state := range message.States {
			m.w.strictKey(state.Key).checkOffer(state.Object)
		}
		m.mayCrashInJoint()
	case replica.PendingJoint:
		m.reach("joint: recovered with one owner")
	case replica.EndJoint:
		switch {
		case message.HasVote:
			m.reach("joint: accepted")
		case message.States[0].Object != nil:
			m.reach("joint: found accepted")
		default:
			m.reach("joint: aborted")
		}
	case replica.Read:
		m.reach("joint: confirmed by a read")
	case replica.Transact:
		m.reach("joint: transaction forwarded")
	}
}

// jointLeftovers describes a hold or a record of a joint write. It returns "" if no member has one.
func (w *world) jointLeftovers() string {
	for _, m := range w.serving() {
		if slices.ContainsFunc(m.executors, func(x *executor) bool { return x.machine.Holds() > 0 }) {
			return m.name + " holds keys for a joint write"
		}
		if m.hasJointRecords() {
			return m.name + " has the record of a joint write"
		}
	}
	return ""
}

func (m *member) jointView(deadline time.Time) quorum.JointView {
	return quorum.JointView{Self: m.id, Latest: func() *state.State { return m.state }, Peers: m, Deadline: deadline}
}

func (m *member) SetNoRoomAt(t time.Time) { m.noRoomAt = t }

func (m *member) NoRoomAt() time.Time { return m.noRoomAt }

func (m *member) launchJoint(op quorum.Op, done func(quorum.Result)) {
	(&quorumDriver{m: m, incarnation: m.incarnation, op: op, isJoint: true, done: done}).step(replica.Begin{})
}

// transactForwarded carries out a transaction that another member has sent.
func (m *member) transactForwarded(t replica.Transact, deadline time.Time, reply func(replica.Message)) {
	for _, op := range t.Operations {
		if !m.knows(op.Key.Type) {
			reply(replica.Failure{Err: replica.Errorf(replica.KindUnavailable, "the bucket type is not known here")})
			return
		}
		m.w.strictKey(op.Key).noteDeadline(t.ID, deadline)
	}
	var result strict.Result
	m.block(deadline, func(r quorum.Result) {
		if r.Err != nil {
			reply(replica.Failure{Err: r.Err})
			return
		}
		reply(replica.TransactAnswer(result))
	}, func(h *transactionHost) (_ quorum.Result, err error) {
		result, err = strict.TransactInQueue(h, (*strict.Request)(&t), true)
		return quorum.Result{}, err
	})
}

func (h *transactionHost) JointView() quorum.JointView { return h.m.jointView(h.deadline) }

func (h *transactionHost) Run(op quorum.Op) quorum.Result {
	result := quorum.Result{Err: &replica.Error{Kind: replica.KindUnknown, MaybeApplied: true}}
	h.process.Await(func(done func()) {
		h.m.later(0, func() {
			h.m.launchJoint(op, func(r quorum.Result) {
				result = r
				h.m.later(0, done)
			})
		})
	})
	return result
}

func (h *transactionHost) CommitJointly(plan quorum.JointPlan, transactions []replica.JointTransaction, _ bool) quorum.Result {
	return h.Run(quorum.NewJointWrite(h.JointView(), plan, transactions))
}

// AllowJointWrites does nothing in the runs WithBatches, which stand for a cluster that is being upgraded.
func (h *transactionHost) AllowJointWrites() {
	if h.m.w.hasJoints() {
		h.m.w.raft.propose(h.m, state.Command{BeginJointWrites: true}, func(error) {})
	}
}

func (h *transactionHost) CountJoint(transactions int) {
	if transactions > 1 {
		h.m.reach("joint: several transactions")
	}
}
