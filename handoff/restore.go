package handoff

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/ring"
)

// Restore replaces a corrupt record of this member's vnode with the merge of the other owners'
// replicas. Enough owners must answer that every majority includes one of them. Together they then
// have every write that a majority acknowledged. For a strict key, all other owners must answer,
// because any of them may rely on a Paxos promise in the record.
//
// For a strict key, a write in flight may also rely on a Paxos vote in the corrupt record, while
// its Accept has not yet reached the other owners. So Restore reads their ballots, makes them
// promise to reject the rest of the highest term (range of ballots), and then reads them again.
//
// If an owner's seen vector removes a value that another owner has, the first may have lost it
// silently. Restore then reads again, and has the owners verify their records (replica.Read.Verified).
//
// If only large values are corrupt, one other owner is enough (see restore_values.go).
type Restore struct {
	self     ring.MemberID
	key      replica.Key
	calls    callTable
	progress Progress
	sources  []ring.MemberID // the other owners
	need     int             // how many of the other owners must answer

	acceptsLoss bool // an operator allows ignoring other owners' corrupt or lost copies
	isReading   bool // the other owners were asked for a replacement of the record
	isStrict    bool
	hasEnded    bool          // the other owners were asked to reject Paxos writes in flight (see endTerm)
	got         int           // owners that have answered
	asked       int           // owners that have not answered yet
	merged      causal.Object // the merge of the other owners' objects, with their seen vectors joined into its context
	stored      causal.Object // the merge of the other owners' objects, without their seen vectors
	isVerified  bool          // the other owners are asked for verified answers
	restored    bool          // the record is being replaced
	finished    bool
	err         *replica.Error
}

// NewRestore returns the op that restores the corrupt record of the given key at the member self.
// The list of owners includes that member.
func NewRestore(self ring.MemberID, p ring.PartitionID, key replica.Key, owners []ring.MemberID) *Restore {
	r := &Restore{
		self: self, key: key, need: len(owners) - len(owners)/2,
		progress: Progress{Kind: KindRestore, Partition: p, From: self, To: self, Total: 1},
	}
	for _, id := range owners {
		if id != self {
			r.sources = append(r.sources, id)
		}
	}
	return r
}

// NewStrictRestore is NewRestore for a key of a strict bucket type.
func NewStrictRestore(self ring.MemberID, p ring.PartitionID, key replica.Key, owners []ring.MemberID) *Restore {
	r := NewRestore(self, p, key, owners)
	r.isStrict = true
	r.need = max(r.need, len(r.sources))
	return r
}

// AcceptLoss makes the op ignore the copies that are corrupt or lost at other owners, on an
// operator's order. The key's latest write may be in none of the remaining copies. All other owners
// have to answer. Call it before the first Step.
func (r *Restore) AcceptLoss() {
	r.acceptsLoss = true
	r.need = len(r.sources)
}

// Key returns the key whose record is restored.
func (r *Restore) Key() replica.Key { return r.key }

// Progress implements Op.
func (r *Restore) Progress() Progress { return r.progress }

// Step implements Op.
func (r *Restore) Step(now time.Time, e replica.Event) Effects {
	var fx Effects
	if _, ok := e.(replica.Begin); ok {
		r.offerValues(nil, r.sources, &fx)
	}
	r.calls.dispatch(now, e, &fx)
	r.calls.sendDelayed(now, unthrottled{}, &fx)
	if r.isReading && r.asked == 0 && r.err == nil && !r.restored {
		r.restore(&fx)
	}
	if r.finished || r.err != nil {
		if r.err != nil {
			r.err = wrapError(r.progress.Partition, "restoring a corrupt record", r.err)
		}
		fx.Finished, fx.Err = true, r.err
	}
	return fx
}

// readAll asks all other owners for the key.
func (r *Restore) readAll(fx *Effects) {
	if len(r.sources) < r.need {
		r.err = replica.Errorf(replica.KindCorrupt,
			"the record of bucket %q, key %q is corrupt, and its bucket type keeps no other copy: an operator has to accept the loss", r.key.Bucket, r.key.Key)
		return
	}
	r.isReading = true
	r.asked = len(r.sources)
	for _, id := range r.sources {
		r.read(id, fx)
	}
}

func (r *Restore) read(id ring.MemberID, fx *Effects) {
	r.calls.sendRetrying(fx, replica.Send{To: id, Message: replica.Read{Key: r.key, Full: true, Verified: r.isVerified}},
		func(now time.Time, m replica.Message, fx *Effects) {
			if _, hasFailed := m.(replica.Failure); hasFailed && r.acceptsLoss {
				r.fetch(id, fx, r.take)
				return
			}
			r.take(now, m, fx)
		})
}

// endTerm stops Paxos writes in flight that may rely on a vote in the corrupt record. It makes
// every other owner promise to reject the rest of b's term (range of ballots), and then rereads the
// key from that owner.
func (r *Restore) endTerm(b causal.Ballot, fx *Effects) {
	r.hasEnded = true
	r.got = 0
	r.asked = len(r.sources)
	prepare := replica.Prepare{Key: r.key, Ballot: register.TermEnd(b)}
	for _, id := range r.sources {
		r.calls.send(fx, replica.Send{To: id, Message: prepare}, func(_ time.Time, m replica.Message, fx *Effects) {
			if _, hasFailed := m.(replica.Failure); hasFailed && !r.acceptsLoss {
				r.err = answerError(m)
				return
			}
			r.read(id, fx) // an Outbid answer is fine too: that owner has already promised a later term
		})
	}
}

// take merges an owner's replica of the key into the result.
func (r *Restore) take(_ time.Time, m replica.Message, _ *Effects) {
	r.asked--
	a, ok := m.(replica.ReadAnswer)
	if !ok && r.acceptsLoss && answerError(m).Kind == replica.KindCorrupt {
		r.got++
		return
	}
	var o causal.Object
	var err error
	if ok && len(a.Object) > 0 {
		o, err = causal.DecodeObject(a.Object)
	}
	if !ok || err != nil {
		if r.asked == 0 && r.got < r.need {
			r.err = answerError(m)
		}
		return
	}
	r.got++
	if r.isStrict {
		r.merged = causal.LatestRegister(len(r.sources)+1, causal.Known{Object: r.merged},
			causal.Known{Object: o, Seen: a.Seen})
		r.stored = causal.LatestRegister(len(r.sources)+1, causal.Known{Object: r.stored}, causal.Known{Object: o})
		return
	}
	r.stored = causal.Merge(r.stored, o)
	o.Context = o.Context.Join(a.Seen)
	r.merged = causal.Merge(r.merged, o)
}

// isRefuted reports whether a seen vector has removed a sibling that matters from the result.
func (r *Restore) isRefuted() bool {
	return r.stored.Live() && slices.ContainsFunc(r.stored.Siblings, func(s causal.Sibling) bool {
		return !r.merged.HasDot(s.Dot)
	})
}

// readVerified discards the answers, and asks for verified ones.
func (r *Restore) readVerified(fx *Effects) {
	r.isVerified = true
	r.got = 0
	r.merged = causal.Object{}
	r.stored = causal.Object{}
	r.readAll(fx)
}

// restore replaces the record, once all owners have answered or failed.
func (r *Restore) restore(fx *Effects) {
	if r.got < r.need {
		r.err = replica.Errorf(replica.KindUnavailable, "only %d of the %d required owners answered", r.got, r.need)
		return
	}
	if !r.isVerified && r.isRefuted() {
		r.readVerified(fx)
		return
	}
	if b := r.merged.Ballots(); r.isStrict && !r.hasEnded && b != (causal.Ballots{}) {
		r.endTerm(max(b.Accepted, b.Promised), fx)
		return
	}
	r.restored = true
	m := replica.Restore{Key: r.key}
	context := r.stored.Context
	if r.isStrict {
		context = r.merged.Context
	}
	if len(context) > 0 {
		m.Object = causal.AppendObject(nil, causal.Object{
			Context:  context,
			Siblings: r.merged.Siblings,
			Spent:    r.merged.Spent,
		})
	}
	r.calls.send(fx, replica.Send{To: r.self, Message: m}, func(_ time.Time, a replica.Message, _ *Effects) {
		if _, ok := a.(replica.RestoreAnswer); !ok {
			r.err = answerError(a)
			return
		}
		r.finish(m.Object)
	})
}

func (r *Restore) finish(object []byte) {
	r.finished = true
	r.progress.Done = 1
	r.progress.Bytes = int64(len(object))
}
