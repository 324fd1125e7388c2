package strict_test

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/vnode"
)

// This file stands in for vnode/strict.go: it asks packages vnode and register for their decisions, and carries them out.
// The product has no switches for its rules. To take a rule out, the model passes a false argument, or changes a result.

// vnodeRecord is what a vnode has of the key.
type vnodeRecord struct {
	object index
	seen   uint8
}

func (d disk) holding() vnodeRecord { return vnodeRecord{d.object, d.seen} }

func (r *run) known(h vnodeRecord) causal.Known {
	return causal.Known{Object: r.objects.at(h.object), Seen: r.seens.at(h.seen).Vector(r.n)}
}

// vnodeInput is all that the answer to an admitted request depends on.
type vnodeInput struct {
	vnodeRecord
	body                                        index
	campaign, shared, slot, incarnation, owners uint8
}

type vnodeOutput struct {
	object     index
	campaign   uint8
	isCampaign bool // the vnode has begun a new campaign
	shared     uint8
	closed     causal.Ballot // up to which the vnode closes the terms
	// now and afterSync are the answers, or 0.
	now, afterSync index
	// isEarly says that afterSync does not wait for the sync, because that rule is taken out.
	isEarly bool
}

// admitEpoch decides about a message that was sent with the ring of the given cluster state.
func (r *run) admitEpoch(s *state, m, view uint8) vnode.Admission {
	if view == s.m[m].view {
		return vnode.Admitted
	}
	a := vnode.AdmitEpoch(r.agreed[s.m[m].view].ring, part, r.agreed[view].ring.Epoch())
	if a == vnode.RefusedStaleRing && !r.keeps(oldEpochRefused) {
		return vnode.Admitted
	}
	return a
}

// admits reports whether the vnode of member m handles a request.
func (r *run) admits(s *state, m, from, view uint8, request replica.Message) bool {
	if r.admitEpoch(s, m, view) != vnode.Admitted {
		return false
	}
	status := r.statuses.at(s.m[m].mem.status)
	switch status.Admit(r.role(s, m), idOf[from], request) {
	case vnode.RefusedFenced:
		return !r.keeps(fence)
	case vnode.RefusedRebuilding:
		return !r.keeps(rebuiltOwnerWaits) || !r.keeps(rebuildEndsFirst)
	case vnode.Admitted:
		return true
	}
	return false
}

// serves reports whether the vnode of member m handles a request about the key.
func (r *run) serves(s *state, m, view uint8, request replica.Message) bool {
	waits := emptiedOwnerWaits
	if m == memberN {
		waits = rebuiltOwnerWaits
	}
	return !(s.m[m].mem.incomplete && r.keeps(waits)) && r.admits(s, m, memberB, view, request)
}

func (r *run) handle(s *state, m message) vnodeOutput {
	v := &s.m[m.to]
	if !r.serves(s, m.to, m.view, r.bodies.at(m.body)) {
		return vnodeOutput{object: v.mem.object, campaign: v.campaign, shared: v.shared, now: r.handled.get(vnodeInput{}, r.refusal).now}
	}
	in := vnodeInput{v.mem.holding(), m.body, v.campaign, v.shared, uint8(r.role(s, m.to).Slot), r.incarnationOf(s, m.to), uint8(r.ownersForOffers(v.view))}
	return r.handled.get(in, func() vnodeOutput { return r.decide(in) })
}

// incarnationOf returns the number that names the present incarnation of member m.
func (r *run) incarnationOf(s *state, m uint8) uint8 {
	if !r.keeps(leaderForOneIncarnation) {
		return m<<4 + 1
	}
	return m<<4 + 1 + s.m[m].incarnation
}

func (r *run) refusal() vnodeOutput { return vnodeOutput{now: r.bodies.add(refused)} }

func (r *run) decide(in vnodeInput) vnodeOutput {
	owner := register.Owner{Known: r.known(in.vnodeRecord), Class: r.n, Owners: int(in.owners)}
	if !r.keeps(closedTermRefused) {
		owner.Seen = causal.Ballots{Accepted: r.seens.at(in.seen).Accepted}.Vector(r.n)
	}
	out := vnodeOutput{object: in.object, campaign: in.campaign, shared: in.shared}
	answer := func(isDurable rule, m replica.Message) {
		out.afterSync, out.isEarly = r.bodies.add(m), !r.keeps(isDurable)
	}
	outbid := func(closed causal.Ballot) vnodeOutput {
		out.now = r.bodies.add(replica.Outbid{Promised: owner.Promised(), Closed: closed})
		return out
	}
	switch m := r.bodies.at(in.body).(type) {
	case replica.Read:
		a := replica.ReadAnswer{Context: owner.Object.Context, Seen: owner.Seen, Voted: owner.Object.HasVote()}
		if m.Full && len(a.Context) > 0 {
			a.Object = encode(owner.Object)
		}
		answer(readIsDurable, a)
	case replica.Prepare:
		after, ok := owner.Promise(m.Ballot)
		if !ok {
			return outbid(0)
		}
		out.object, out.closed = r.store(after, owner.Seen), register.ClosedBy(m.Ballot)
		answer(promiseIsDurable, replica.Promise{Object: encode(r.latest(causal.Known{Object: after, Seen: owner.Seen})), HasClosed: out.closed != 0})
	case replica.Accept:
		accept, closed := owner.Accept, causal.Ballot(0)
		if m.IsOffer && r.keeps(offerNeedsNoRecord) {
			accept, closed = owner.AcceptOffer, causal.BallotsOf(owner.Seen, r.n).Promised
		}
		after, ok := accept(decode(m.Object))
		if !ok {
			return outbid(closed)
		}
		out.object = r.store(after, owner.Seen)
		answer(voteIsDurable, replica.Accepted{})
	case replica.Propose:
		return r.propose(in, owner, m)
	}
	return out
}

func (r *run) propose(in vnodeInput, owner register.Owner, m replica.Propose) vnodeOutput {
	p := register.Proposer{Slot: int(in.slot), Incarnation: uint64(in.incarnation), Campaign: r.ballots.at(in.campaign), Now: now}
	switch {
	case !r.keeps(slotInTerm):
		p.Slot = 0
	case !r.keeps(writesAreRemembered) && m.Since != 0:
		m.Write.Request[0], m.Since = 1, 0
	case !r.keeps(forgottenWriteIsUnknown):
		m.Since, m.Write.Repeated = 0, false
	case !r.keeps(promiseHasMergedTerms):
		owner.Seen = owner.Seen.Promises()
	}
	d, shared := r.proposeOrOffer(owner, p, r.sharedTerms.at(in.shared), m)
	out := vnodeOutput{
		object: r.store(d.Register, owner.Seen), campaign: r.ballots.add(d.Campaign), shared: r.sharedTerms.add(shared), closed: d.Closed,
		afterSync: r.bodies.add(replica.Committed{}),
	}
	if ballot := d.Offer.Ballots().Accepted; ballot != 0 {
		out.now = r.bodies.add(replica.Proposed{Object: encode(d.Offer), Ballot: ballot, Version: ballot, Offer: replica.Campaign{Ballot: d.Campaign, Incarnation: p.Incarnation}})
		return out
	}
	if d.Campaign != 0 {
		out.isCampaign, out.now = d.Campaign != p.Campaign, r.bodies.add(replica.Campaign{Ballot: d.Campaign, Incarnation: p.Incarnation})
		out.isEarly = !r.keeps(ownPromiseIsDurable)
		return out
	}
	out.now = r.bodies.add(replica.Proposed{Object: encode(d.Register), Ballot: d.Register.Ballots().Accepted, Version: d.Version, Refusal: d.Refusal})
	out.isEarly = !r.keeps(ownVoteIsDurable)
	return out
}

// latest returns the register that a campaign takes over from the given owners.
func (r *run) latest(all ...causal.Known) causal.Object {
	if !r.keeps(promiseHasMergedTerms) {
		for i := range all {
			all[i].Seen = all[i].Seen.Promises()
		}
	}
	return causal.LatestRegister(r.n, all...)
}

// store returns what a vnode has after it has saved o. Like the product, it keeps no record that says nothing.
func (r *run) store(o causal.Object, seen causal.Vector) index {
	if len(o.Siblings) == 0 && o.Forgettable(seen) {
		return 0
	}
	return r.objects.add(decode(encode(o)))
}

// receive merges a copied object into what a vnode has.
func (r *run) receive(d *disk, copied index) {
	if copied == 0 {
		return
	}
	d.object = r.received.get([2]vnodeRecord{d.holding(), {object: copied}}, func() index {
		have := r.known(d.holding())
		seen := have.Seen
		if !r.keeps(mergedTermsAreIgnored) {
			seen = nil
		}
		after, outcome := causal.Receive(have.Object, seen, r.objects.at(copied))
		if outcome == causal.Unchanged {
			return d.object
		}
		if !r.keeps(lateDeletionIsKept) {
			seen = causal.Ballots{Accepted: r.seens.at(d.seen).Accepted}.Vector(r.n)
			after, _ = causal.Receive(have.Object, seen, r.objects.at(copied))
		}
		if !r.keeps(copyIsNoVote) {
			after = after.WithVote(true)
		}
		return r.store(after, have.Seen)
	})
}
