package sim

import (
	"math/bits"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

const (
	auditEvery = time.Second
	// auditSoon is the longest delay between a change of a partition's owners and the audit of its keys.
	auditSoon = 500 * time.Millisecond
	// auditWithin is how long an audit waits for answers. It leaves time for a sync.
	auditWithin = 350 * time.Millisecond
)

// runAudits periodically audits one key and searches the disks for all keys, until faults end.
func (w *world) runAudits() {
	if w.healed {
		return
	}
	w.audit(w.rng.IntN(w.config.Keys))
	for i := range w.config.Keys {
		w.search(i)
	}
	w.after(w.upTo(2*auditEvery), w.runAudits)
}

// auditMoved audits the keys whose owners the present ring has changed, soon.
func (w *world) auditMoved() {
	r := w.raft.state.Ring
	for i := range w.config.Keys {
		if r.OwnersChanged(r.Partition(bucketType, bucket, keyName(i))) == r.Epoch() {
			w.after(w.upTo(auditSoon), func() { w.audit(i) })
		}
	}
}

// audit reads key i from all owners, using the ring of a random member. It checks the answers of
// every majority as if they were a read. A client's read sees only one majority, so it would rarely
// hit the wrong one.
func (w *world) audit(i int) {
	serving := w.serving()
	if len(serving) == 0 {
		return
	}
	k := keyName(i)
	began := w.now
	r := serving[w.rng.IntN(len(serving))].state.Ring
	p := r.Partition(bucketType, bucket, k)
	answers := make(map[ring.MemberID]replica.ReadAnswer)
	owners := r.Owners(p)
	for _, id := range owners {
		m := w.byID[id]
		if !m.serving() || m.state.Ring.Epoch().Compare(r.Epoch()) < 0 {
			continue // it would wait for the newer ring
		}
		m.receive(replica.Envelope{
			From: id, To: id, Epoch: r.Epoch(), Partition: p, Deadline: began.Add(auditWithin),
			Message: replica.Read{Key: key(k), Full: true},
		}, func(a replica.Message) {
			if a, ok := a.(replica.ReadAnswer); ok {
				answers[id] = a
			}
		})
	}
	w.after(auditWithin, func() {
		for chosen := range uint(1) << len(owners) {
			var majority []quorum.Candidate
			for slot, id := range owners {
				if _, ok := answers[id]; ok && chosen>>slot&1 == 1 {
					majority = append(majority, quorum.Candidate{ID: id, Up: true})
				}
			}
			if n := len(majority); n == bits.OnesCount(chosen) && n == replica.Quorum.Resolve(len(owners)) {
				w.reach("a majority audited")
				w.check.majorityRead(k, valuesOf(w.readFromAnswers(k, majority, answers)), began)
			}
		}
	})
}

// readFromAnswers returns the result of a read that gets the answers of the given owners.
func (w *world) readFromAnswers(
	k string, owners []quorum.Candidate, answers map[ring.MemberID]replica.ReadAnswer,
) causal.Object {
	get := quorum.NewGet(quorum.View{
		Owners: owners, Quorums: replica.Quorums{R: len(owners), PR: len(owners)}, Deadline: w.now.Add(time.Minute),
	}, key(k))
	fx := get.Step(w.now, replica.Begin{})
	for len(fx.Sends) > 0 && fx.Result == nil {
		s := fx.Sends[0]
		rest := fx.Sends[1:]
		fx = get.Step(w.now, replica.Answer{Seq: s.Seq, Message: answers[s.To]})
		fx.Sends = append(rest, fx.Sends...)
	}
	if fx.Result == nil || fx.Result.Err != nil {
		w.check.violateKey(k, "the answers of a majority are no read: %+v", fx.Result)
		return causal.Object{}
	}
	return fx.Result.Object
}

// valuesOf returns the values of o that a client sees.
func valuesOf(o causal.Object) []string {
	var values []string
	for _, s := range causal.Fold(o, causal.FoldOptions{}).Siblings {
		if !s.Tombstone {
			values = append(values, string(s.Value))
		}
	}
	return values
}

// search checks that every value of key i that must survive is on some disk, as an object or as a
// hint. It includes members that are down or unreachable.
func (w *world) search(i int) {
	k := keyName(i)
	p := w.raft.state.Ring.Partition(bucketType, bucket, k)
	there := make(map[string]bool)
	for _, m := range w.members {
		if m.dead || m.out || m.restored {
			continue
		}
		sound := true
		err := vnode.Find(m.disk, p, w.replicasMax(), func(f vnode.Found) bool {
			if f.Err != nil {
				sound = false
			}
			if f.Err == nil && f.Item.Key == key(k) {
				o, err := causal.DecodeObject(f.Item.Object)
				sound = sound && err == nil
				for _, s := range o.Siblings {
					there[string(s.Value)] = true
				}
			}
			return sound
		})
		if err != nil || !sound {
			return // a value may be in the unreadable part
		}
	}
	w.reach("all disks searched")
	w.check.lost(k, there)
}
