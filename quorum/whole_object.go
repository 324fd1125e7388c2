package quorum

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// After a write, the coordinator sends the object to the other owners without the large values of
// earlier writes, which the vnode stores in separate records. The coordinator assumes that the
// owners have these values. So a write to a key with many siblings does not send all values again.
//
// Some members need the object with all its values: an owner that missed an earlier write, and a
// fallback, which keeps the object apart from its own data. For them, the coordinator reads the
// object from its own vnode once. If the coordinator's replica slot has moved meanwhile, it reads
// the object from the slot's new owner.

// wholeObjectRead holds the object with all its values, and the deliveries to other members that
// wait for that object.
type wholeObjectRead struct {
	asked   bool
	object  []byte        // nil until the vnode answered
	seen    causal.Vector // the vnode's seen vector at the time of the read
	waiting []deferredDelivery
}

// deferredDelivery is a delivery of the write to another member. It waits until the whole object
// has been read.
type deferredDelivery struct {
	delivery int // in Put.deliveries
	to       ring.MemberID
}

// sendWhole sends the object with all its values to a member, as soon as the coordinator's vnode has returned them.
func (p *Put) sendWhole(now time.Time, slot int, to ring.MemberID, fallback bool, fx *Effects) {
	p.whole.waiting = append(p.whole.waiting, deferredDelivery{len(p.deliveries), to})
	p.deliveries = append(p.deliveries, writeDelivery{slot: slot, fallback: fallback, since: now})
	if !p.whole.asked {
		p.whole.asked = true
		fx.Sends = append(fx.Sends, replica.Send{
			Seq:     wholeSeq,
			To:      p.holder,
			Message: replica.Read{Key: p.write.Key, Full: true},
		})
	}
	p.flushWhole(fx)
}

// followHolder updates p.holder after a ring change: if that member is no longer an owner, the new
// owner of its replica slot replaces it.
func (p *Put) followHolder(later *View) {
	if slot := p.view.slotOf(p.holder); slot >= 0 && later.slotOf(p.holder) < 0 {
		p.holder = later.Owners[slot].ID
	}
}

// takeWhole handles the answer of p.holder to the read of the whole object. It rejects an object
// that lacks the write, because an owner that stored this object would acknowledge a write that it
// does not have. The write can be missing if the vnode's record was corrupt, and was then restored
// from owners that did not have the write yet.
func (p *Put) takeWhole(now time.Time, m replica.Message, fx *Effects) {
	if a, ok := m.(replica.ReadAnswer); ok && len(a.Object) > 0 && a.Context.Covers(p.prepared.Dot) {
		p.whole.object = a.Object
		p.whole.seen = a.Seen
		p.flushWhole(fx)
		return
	}
	// The vnode can't read the object now, or no longer has it. The next delivery that needs the
	// whole object causes another read.
	waiting := p.whole.waiting
	p.whole = wholeObjectRead{}
	f, _ := m.(replica.Failure)
	for _, w := range waiting {
		p.fail(now, w.delivery, f.Err, false, fx)
	}
}

func (p *Put) flushWhole(fx *Effects) {
	if p.whole.object == nil {
		return
	}
	for _, w := range p.whole.waiting {
		s := &p.deliveries[w.delivery]
		m := replica.Store{Key: p.write.Key, Object: p.whole.object}
		if s.fallback {
			m.Slot = s.slot
			m.Seen = p.whole.seen
		}
		fx.Sends = append(fx.Sends, replica.Send{
			Seq:      deliverySeqs + uint32(w.delivery),
			To:       w.to,
			Fallback: s.fallback,
			Message:  m,
		})
	}
	p.whole.waiting = nil
}
