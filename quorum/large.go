package quorum

import (
	"math"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// This file enforces SiblingsMax and ObjectBytesMax for a key, although each of its n owners coordinates writes.
//
// An owner that coordinates a write knows what it has merged itself, but not what other owners
// accept at the same time. So each owner has an allowance: 1/(2n) of the limits, and at least one
// value. Only the first owner that is up, in the order of slots, may let a key's siblings grow
// beyond the allowance. The others hand such writes to it.
//
// The first owner reserves capacity for the writes that other owners may be accepting. Initially it
// reserves a whole allowance (an owner's share of the limits) for each of them, which needs no
// messages. If a write then does not fit, it asks the others what they store, and reserves only the
// unused part of each allowance. So a write costs extra messages only if it leaves siblings on a
// key that is already large. A refused write has no effect.
//
// During a network partition, one owner on each side may let a key grow up to the limits. After the
// partition heals, the key holds the siblings of both sides.

const (
	// countsMax is how many times the coordinator asks the other owners for the size of a nearly full
	// key before it refuses the write. The coordinator reserves room for the writes that each other
	// owner could still accept by itself. That room shrinks as earlier writes reach the owner, so the
	// write may fit on a later try.
	countsMax = 6
	// countPause is the initial backoff between two rounds of a keySizeQuery. It doubles with each round.
	countPause = 10 * time.Millisecond
)

// keySizeQuery asks the other owners how much they store of a key that is close to its size limits.
type keySizeQuery struct {
	rounds int
	asked  []keySizeReply // in the current round
	due    time.Time      // how long to wait for missing answers; zero is forever
	again  time.Time      // when the next round begins
}

// keySizeReply is one owner's answer to a keySizeQuery.
type keySizeReply struct {
	over  bool
	heads []replica.Head // nil if the owner did not answer
}

// allowance returns this owner's share of a key's size limits. Only the first owner that is up may
// coordinate a write that grows the key beyond that share. A single value always fits.
func (p *Put) allowance() replica.Size {
	parts := 2 * len(p.view.Owners)
	return replica.Size{
		Siblings: max(1, p.view.SiblingsMax/parts),
		Bytes:    max(1, p.view.ObjectBytesMax/parts, p.view.ValueBytesMax),
	}
}

// leads reports whether this member is the first owner that is up, as far as it knows. A member
// that was handed the write by another owner always counts as the first. This role is unrelated to
// the raft leader.
func (p *Put) leads() bool {
	for _, c := range p.view.Owners {
		if c.ID == p.view.Self || p.coordinate.Write.HandedOver {
			return true
		}
		if c.Up {
			return false
		}
	}
	return true
}

// askAbove returns the size up to which the local vnode may let a key grow without consulting other
// owners. A zero field means no limit.
func (p *Put) askAbove() replica.Size {
	if _, owner := p.ownSlot(); !owner || len(p.view.Owners) == 1 {
		return replica.Size{}
	}
	if !p.leads() {
		return p.limited(p.allowance())
	}
	others, allowance := len(p.view.Owners)-1, p.allowance()
	return p.without(replica.Size{Siblings: others * allowance.Siblings, Bytes: others * allowance.Bytes})
}

// without returns the key's size limits, reduced by the capacity reserved for other owners.
func (p *Put) without(reserved replica.Size) replica.Size {
	return p.limited(replica.Size{
		Siblings: max(1, p.view.SiblingsMax-reserved.Siblings),
		Bytes:    max(1, p.view.ObjectBytesMax-reserved.Bytes),
	})
}

// limited returns s, but sets a field to zero (no bound) if the view has no limit for that field.
func (p *Put) limited(s replica.Size) replica.Size {
	if p.view.SiblingsMax == 0 {
		s.Siblings = 0
	}
	if p.view.ObjectBytesMax == 0 {
		s.Bytes = 0
	}
	return s
}

// growBeyondAllowance goes on with a write after the vnode answered AskOthers, because the key
// would grow too large. The first owner asks the other owners what they hold; any other owner hands
// the write over.
func (p *Put) growBeyondAllowance(now time.Time, i int, fx *Effects) {
	p.deliveries[i].ack = ackFailed
	if !p.leads() {
		p.handed = forwardToFirstOwner(p.view, p.write)
		*fx = p.handed.stepPart(now, replica.Begin{}, handSeqs)
		return
	}
	if p.survey.rounds == countsMax {
		e := replica.Errorf(replica.KindOverloaded,
			"can't write yet: the key is close to its limits on size and siblings, and earlier writes have not reached all owners")
		e.RetryAfter = time.Second
		p.finish(fx, Result{Err: e})
		return
	}
	p.stage = counting
	p.survey.asked = nil
	if p.survey.rounds > 0 {
		p.survey.again = now.Add(countPause << (p.survey.rounds - 1))
	}
}

// takeCount records m, another owner's answer to the keySizeQuery. A nil m means that the answer was
// lost.
func (p *Put) takeCount(seq uint32, m replica.Message) {
	round, i := int(seq-countSeqs)/len(p.view.Owners), int(seq-countSeqs)%len(p.view.Owners)
	if p.stage != counting || round != p.survey.rounds || i >= len(p.survey.asked) {
		return
	}
	p.survey.asked[i].over = true
	if a, ok := m.(replica.HeadsAnswer); ok && len(a.Heads) == p.coordinate.Write.Parts() {
		p.survey.asked[i].heads = a.Heads
	}
}

// countOthers asks the other owners how much of the key they store. Once they have answered,
// countOthers sends the write to this member's vnode again, together with the answers. It returns
// the time at which it has to be called again.
func (p *Put) countOthers(now time.Time, fx *Effects) time.Time {
	c := &p.survey
	switch {
	case p.stage != counting:
		return time.Time{}
	case now.Before(c.again):
		return c.again
	case c.asked == nil:
		p.askOthers(now, fx)
	}
	for _, a := range c.asked {
		if !a.over && (c.due.IsZero() || now.Before(c.due)) {
			return c.due
		}
	}
	p.stage = coordinating
	p.coordinate.HeldByOthers, p.coordinate.AskAbove = p.heldByOthers()
	slot, _ := p.ownSlot()
	p.send(now, slot, p.view.Self, false, p.coordinate, fx)
	return time.Time{}
}

func (p *Put) askOthers(now time.Time, fx *Effects) {
	c := &p.survey
	c.rounds++
	c.asked = make([]keySizeReply, len(p.view.Owners))
	c.due = time.Time{}
	if p.view.SloppyAfter > 0 {
		c.due = now.Add(p.view.SloppyAfter)
	}
	var ask replica.Heads
	for i := range p.coordinate.Write.Parts() {
		ask.Keys = append(ask.Keys, p.coordinate.Write.Part(i).Key)
	}
	for i, o := range p.view.Owners {
		if o.ID == p.view.Self || !o.Up {
			c.asked[i].over = true
			continue
		}
		fx.Sends = append(fx.Sends, replica.Send{
			Seq:     countSeqs + uint32(c.rounds*len(p.view.Owners)+i),
			To:      o.ID,
			Message: ask,
		})
	}
}

// heldByOthers returns what the other owners hold of each key of the write, and the size up to
// which the keys may grow. That size leaves room for the other owners to fill their shares of the limits.
// Owners that are down don't count: if they still take writes, they are on the other side of a
// network partition.
func (p *Put) heldByOthers() ([]causal.Object, replica.Size) {
	elsewhere := make([]causal.Object, p.coordinate.Write.Parts())
	allowance := p.allowance()
	var most replica.Size
	for part := range elsewhere {
		var reserved replica.Size
		for i, o := range p.view.Owners {
			if o.ID == p.view.Self || !o.Up {
				continue
			}
			var has replica.Size
			if heads := p.survey.asked[i].heads; heads != nil {
				has = replica.SizeOf(heads[part].Object)
				elsewhere[part] = causal.Merge(elsewhere[part], heads[part].Object)
			}
			reserved.Siblings += max(0, allowance.Siblings-has.Siblings)
			reserved.Bytes += max(0, allowance.Bytes-has.Bytes)
		}
		most.Siblings = max(most.Siblings, reserved.Siblings)
		most.Bytes = max(most.Bytes, reserved.Bytes)
	}
	return elsewhere, p.without(most)
}

// forwardToFirstOwner returns the op that hands a write to the first owner that is up. If that
// owner can't take the write, the next one is asked. When this member's turn comes, it carries out
// the write itself. The op does not skip an owner that is only slow or overloaded. If it did, two
// owners could each act as the first one, and let a key grow beyond the limits.
func forwardToFirstOwner(v View, w replica.Write) *Forward {
	w.HandedOver = true
	f := &Forward{view: v, write: w, fan: fanout{need: 1, readAfter: math.MaxInt64}}
	for _, c := range v.Owners {
		if c.ID == v.Self {
			break
		}
		if c.Up {
			f.fan.order = append(f.fan.order, fanoutTarget{id: c.ID})
		}
	}
	f.fan.order = append(f.fan.order, fanoutTarget{id: v.Self})
	return f
}
