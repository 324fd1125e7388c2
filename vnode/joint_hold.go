package vnode

import (
	"cmp"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/joint"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// This file is the first pass of a joint write (see joint.go): the coordinator reads the keys, and an
// acceptor checks them.

var (
	errOutbid = replica.Errorf(replica.KindAborted,
		"the owner has a later state or a higher promise than the joint write was built on")
	errLateOffer = replica.Errorf(replica.KindUnavailable,
		"the offer of a joint write arrived before an anti-entropy session that has overtaken it")
	errNotJoinable = replica.Errorf(replica.KindUnavailable, "the key's partition is changing owners")
)

// jointDraft is what the coordinator's first pass collects.
type jointDraft struct {
	replica.BeginJoint
	execution *joint.Execution
	// isLeftOut marks the transactions whose primary key's vnode refuses their request id.
	isLeftOut []bool
	loaded    int // bytes of values
}

func newJointDraft(m replica.BeginJoint) *jointDraft {
	return &jointDraft{
		BeginJoint: m,
		execution:  joint.NewExecution(len(m.Keys)),
		isLeftOut:  make([]bool, len(m.Transactions)),
	}
}

// holdJoint holds the keys of one partition. After the last, it takes the next step of the protocol.
func (x *Executor) holdJoint(j *jointWrite) error {
	keys := j.next()
	p, err := x.admitJoint(keys)
	if err != nil {
		return err
	}
	if j.begun != nil {
		err = p.draftKeys(j.begun, keys)
	} else {
		err = p.checkOffered(keys)
	}
	if err != nil {
		return err
	}
	x.holds.add(p.id, &hold{joint: j.id, keys: namesOf(keys), since: p.view.Now, isPending: j.begun != nil})
	j.held += len(keys)
	switch {
	case j.held < len(j.keys):
		x.visit(j)
	case j.begun != nil:
		x.execute(j)
	default:
		j.mayVote = true
		x.decide(j, replica.Accepted{})
	}
	return nil
}

func namesOf(states []replica.JointState) []replica.Key {
	keys := make([]replica.Key, len(states))
	for i := range states {
		keys[i] = states[i].Key
	}
	return keys
}

// admitJoint returns the vnode of some keys once it may vote on them, no hold is in the way, and their
// records are in memory.
func (x *Executor) admitJoint(keys []replica.JointState) (*partition, error) {
	env := &x.current.Envelope
	if !x.config.HasJointWrites {
		return nil, view.ErrOutdated
	}
	p, err := x.admit(env)
	if err != nil {
		return nil, err
	}
	for i := range keys {
		name := keys[i].Key.Type
		if err := cmp.Or(x.checkOpen(name, env.Epoch), p.view.CheckType(name), x.checkKnowsHome(name)); err != nil {
			return nil, err
		}
		if t := p.view.Types[name]; !t.IsStrict || len(p.view.OwnersOf(p.id, t.Class)) != causal.JointOwners {
			return nil, errNotJoinable
		}
	}
	if err := x.awaitFreeKeys(keys); err != nil {
		return nil, err
	}
	if len(keys) > 1 {
		for i := range keys {
			p.batch.PrefetchRecord(keys[i].Key)
		}
	}
	return p, p.batch.Reads.Check()
}

// checkOffered returns nil if the vnode may accept the offered states of some of its keys.
func (p *partition) checkOffered(states []replica.JointState) error {
	if p.x.current.Arrived.Before(p.sessionBeganAt) {
		// The coordinator may have lost its pending record since, and have taken the session as proof that
		// this owner has accepted nothing else.
		return errLateOffer
	}
	for i := range states {
		s, owner, err := p.loadRegister(states[i].Key)
		if err != nil {
			return err
		}
		offered, err := p.x.scratch.decodeSent(states[i].Object)
		if err != nil {
			return err
		}
		if !offered.HasVote() || records.HasApart(offered) {
			return replica.Errorf(replica.KindInvalid, "invalid joint write: an object is not a complete state of a strict key")
		}
		if !owner.MayAcceptJoint(offered.Ballots().Accepted, states[i].Base) {
			return errOutbid
		}
		if err := p.checkSpaceFor(s, offered); err != nil {
			return err
		}
	}
	return nil
}

// draftKeys makes some keys of the vnode available to the coordinator's transactions, as far as they can
// take part. It changes b only if it succeeds.
func (p *partition) draftKeys(b *jointDraft, keys []replica.JointState) error {
	if _, isMoving := p.view.Moves[p.id]; isMoving {
		return errNotJoinable
	}
	if err := p.view.CheckSpace(false); err != nil {
		return err
	}
	stored, loaded, err := p.loadForDrafts(keys, b.loaded)
	if err != nil {
		return err
	}
	b.loaded = loaded
	for _, s := range stored {
		owner := p.ownerOf(s)
		proposer := p.proposer(s.Key, owner.Class)
		proposer.Patcher = patcher{p.view.Types[s.Key.Type].Indexes}
		if d, ok := owner.Draft(proposer); ok {
			b.execution.Add(s.Key, d, p.view.TimeOfDay.UnixMilli())
		}
		for i, t := range b.Transactions {
			if t.Once && t.IsRepeatable && t.Primary == s.Key {
				b.isLeftOut[i] = p.once.checkNotExpired(replica.Write{Key: s.Key, Request: t.ID, Once: true}) != nil
			}
		}
	}
	return nil
}

// loadForDrafts returns the records of some keys, with their values. It leaves out the keys whose values
// would bring the bytes that a joint write has loaded above joint.BytesMax, and returns the new total.
func (p *partition) loadForDrafts(keys []replica.JointState, loaded int) ([]records.StoredObject, int, error) {
	stored := make([]records.StoredObject, 0, len(keys))
	for i := range keys {
		if err := p.x.checkWriter(&replica.Write{Key: keys[i].Key}); err != nil {
			return nil, 0, err
		}
		s, err := p.batch.Load(keys[i].Key)
		if err != nil {
			return nil, 0, err
		}
		if bytes := replica.SizeOf(s.Object).Bytes; loaded+bytes <= joint.BytesMax {
			loaded += bytes
			p.batch.PrefetchValues(s.Key, s.Object)
			stored = append(stored, s)
		}
	}
	for i := range stored {
		var err error
		if stored[i].Object, err = p.batch.WithValues(stored[i].Key, stored[i].Object); err != nil {
			return nil, 0, err
		}
	}
	return stored, loaded, nil
}

// execute runs the transactions of a joint write whose keys are all held, and writes its pending record.
func (x *Executor) execute(j *jointWrite) {
	b := j.begun
	begun := replica.JointBegun{Results: make([]*replica.TransactAnswer, len(b.Transactions))}
	for i, t := range b.Transactions[:min(len(b.Transactions), register.DraftWritesMax)] {
		if !b.isLeftOut[i] {
			begun.Results[i] = b.execution.Execute(t)
		}
	}
	var offer []replica.JointState
	if !b.MustOffer {
		begun.Unchanged = b.execution.Chosen(j.keys)
	}
	if begun.Unchanged == nil {
		offer = b.execution.Offer(j.keys)
	}
	if len(offer) == 0 {
		x.giveUp(j, begun)
		return
	}
	begun.Pending = replica.PendingJoint{
		ID:     j.id,
		Epoch:  j.epoch,
		Slots:  make([][causal.JointOwners]uint8, len(offer)),
		Offers: [][]replica.JointState{offer},
	}
	for i := range offer {
		for side, owner := range [...]ring.MemberID{x.view.Self, b.Others[0], b.Others[1]} {
			slot, isOwner := x.view.Ring.SlotOf(offer[i].Partition, owner)
			if !isOwner {
				x.giveUp(j, replica.Failure{Err: errNotJoinable})
				return
			}
			begun.Pending.Slots[i][side] = uint8(slot)
		}
	}
	x.batch.Set(storage.JointKey(j.id), encodeJoint(begun.Pending))
	x.batch.AnswerAfterAll(x.answerTo(&j.request, begun))
}
