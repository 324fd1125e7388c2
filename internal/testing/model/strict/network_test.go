package strict_test

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode"
)

// A request may arrive at any time, or never. An answer arrives at once or never. A late answer needs no step of its own:
// an op reacts to an answer only with requests, which may be late, or with a result, which says more the earlier it comes.

// message is a request of an op, or an answer that waits for a sync.
type message struct {
	body     index
	seq      uint32
	call, to uint8
	view     uint8 // the agreed state whose epoch the request carries
	// isHeld says that body is an answer, which member "to" sends after its next sync.
	isHeld bool
}

var refused = replica.Failure{Err: replica.Errorf(replica.KindNotOwner, "refused")}

func (r *run) stepMessages(s *state, emit emit) {
	for _, i := range s.underWay() {
		m := r.messages.at(i)
		if m.isHeld || r.admitEpoch(s, m.to, m.view) == vnode.WaitsForRing {
			continue
		}
		emit(label{text: "$m arrives", message: i}, func(n *state) { r.deliver(n, i) })
		if s.left.losses == 0 || s.ops[m.call] == 0 || m.to == r.calls[m.call].at {
			continue
		}
		emit(label{text: "the connection breaks, and $m may still arrive", message: i}, func(n *state) {
			spend(&n.left.losses)
			n.remove(i)
			r.answer(n, m, 0)
			n.send(r.unanswered(m))
		})
	}
}

// unanswered returns m as a request whose answer no op takes.
func (r *run) unanswered(m message) index {
	m.seq = 0
	return r.messages.add(m)
}

// deliver has a vnode handle a request.
func (r *run) deliver(s *state, i index) {
	s.remove(i)
	m := r.messages.at(i)
	out, v := r.handle(s, m), &s.m[m.to]
	if out.isCampaign {
		if s.left.campaigns == 0 {
			s.ops[m.call] = 0 // the op is never heard of again
			return
		}
		spend(&s.left.campaigns)
	}
	v.mem.object, v.campaign, v.shared = out.object, out.campaign, out.shared
	r.raiseSeen(&v.mem, causal.Ballots{Promised: out.closed})
	if m.seq == 0 {
		return
	}
	if out.now != 0 {
		r.answer(s, m, out.now)
	}
	switch {
	case out.afterSync == 0:
	case r.lazy.has(m.to) && v.mem != v.dur && !out.isEarly:
		m.body, m.isHeld = out.afterSync, true
		s.send(r.messages.add(m))
	default:
		r.answer(s, m, out.afterSync)
	}
}

// sync makes a member's changes durable, and sends the answers that waited for that.
func (r *run) sync(s *state, who uint8) {
	s.m[who].dur = s.m[who].mem
	for _, i := range s.underWay() {
		if m := r.messages.at(i); m.isHeld && m.to == who {
			s.remove(i)
			r.answer(s, m, m.body)
		}
	}
}

// dropUseless simplifies the messages of ops that have ended, so that fewer states differ. It keeps only Prepare and
// Accept. If no owner can lose a promise any more, it also drops those that would be outbid.
func (r *run) dropUseless(s *state) {
	for _, i := range s.underWay() {
		m := r.messages.at(i)
		if s.ops[m.call] != 0 {
			continue
		}
		isUseful := false
		switch r.bodies.at(m.body).(type) {
		case replica.Prepare, replica.Accept:
			isUseful = r.mayLose(s, m.to) || !r.isOutbid(s, m)
		}
		if !isUseful || m.seq != 0 {
			s.remove(i)
		}
		if isUseful && m.seq != 0 {
			s.send(r.unanswered(m))
		}
	}
}

// mayLose reports whether a member may still lose a promise.
func (r *run) mayLose(s *state, m uint8) bool {
	return r.faulty.has(m) && (s.left.wipes > 0 || s.left.damages > 0 || s.left.crashes > 0 && s.m[m].mem != s.m[m].dur)
}

func (r *run) isOutbid(s *state, m message) bool {
	// A refused offer that is not below the promise may be accepted once the owner has removed its record. That takes a
	// closing of the promised term, which may be an earlier one than the offer's.
	outbid, ok := r.bodies.at(r.handle(s, m).now).(replica.Outbid)
	if a, isAccept := r.bodies.at(m.body).(replica.Accept); ok && isAccept && a.IsOffer {
		return outbid.Promised > decode(a.Object).Ballots().Accepted
	}
	return ok
}
