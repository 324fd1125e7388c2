package vnode_test

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/vnode"
)

// creation returns the first write of a strict key.
func creation(name string) replica.Propose {
	return replica.Propose{Write: replica.Write{Key: keyNamed("strict/" + name), Value: []byte(name), Request: causal.RequestID{15: 1}}}
}

// winSharedTerm has the first write of a key win its campaign, and returns the ballot of that.
func (b *bench) winSharedTerm(name string, hasClosed bool) causal.Ballot {
	b.t.Helper()
	m := creation(name)
	m.Won, m.MajorityHasClosed = b.wantCampaign(m), hasClosed
	b.do(m)
	return m.Won.Ballot
}

func (b *bench) wantCampaign(m replica.Propose) replica.Campaign {
	b.t.Helper()
	a := b.do(m)
	campaign, ok := a.(replica.Campaign)
	if !ok {
		b.t.Fatalf("got %+v, want a campaign", a)
	}
	return campaign
}

// offer has the vnode offer the first write of a key. It returns the offer, and the Propose that follows its acceptance.
func (b *bench) offer(name string) (replica.Proposed, replica.Propose) {
	b.t.Helper()
	m := creation(name)
	a := b.do(m)
	offer, _ := a.(replica.Proposed)
	offered, err := causal.DecodeObject(offer.Object)
	if offer.Offer.Ballot == 0 || err != nil {
		b.t.Fatalf("got %+v, want an offer", a)
	}
	m.Since, m.Won, m.Latest = offer.Version, offer.Offer, offered
	return offer, m
}

func TestFirstWriteIsOfferedInASharedTerm(t *testing.T) {
	b := newStrictOwner(t, self, other, third)
	b.winSharedTerm("older member", false)
	b.winSharedTerm("first", true)
	offer, accepted := b.offer("k")
	b.equal("a vote before the offer is accepted", b.do(get("strict/k")).(replica.ReadAnswer).Voted, false)
	b.answers(accepted, replica.Proposed{Object: offer.Object, Ballot: offer.Ballot, Version: offer.Version})
	b.shows(get("strict/k"), "[k]")
	b.equal("the next ballot", b.do(proposal("next")).(replica.Proposed).Ballot, offer.Ballot+1)
	b.noticed(vnode.NoticeCampaign, 2)
	b.step(vnode.Room{Level: vnode.RoomReserve})
	b.refuses(replica.KindOverloaded, creation("on a full disk"))
}

func TestSharedTermEndsWithTheIncarnation(t *testing.T) {
	b := newStrictOwner(t, self, other, third)
	first := b.winSharedTerm("first", true)
	b.crash()
	second := b.winSharedTerm("second", true)
	b.do(set("k", "v"))
	b.corrupt(diskKey(keyNamed("k")))
	b.do(replica.Restore{Key: keyNamed("k")})
	b.equal("later terms", []bool{second > first, b.winSharedTerm("third", true) > second}, []bool{true, true})
}

func TestCampaignLeavesOutTheBallotOfTheOffer(t *testing.T) {
	b := newStrictOwner(t, self, other, third)
	b.winSharedTerm("first", true)
	offer, _ := b.offer("k")
	b.equal("the ballot of another write", b.lead(proposal("other")).Ballot, offer.Ballot+1)
}

func TestComparisonWithdrawsOffers(t *testing.T) {
	b := newStrictOwner(t, self, other, third)
	term := b.winSharedTerm("first", true)
	_, accepted := b.offer("k")
	b.status()
	b.equal("campaigns in a later term", b.wantCampaign(accepted).Ballot > term, true)
}

func TestOtherOwnerTakesOffersOnlyForNewKeys(t *testing.T) {
	first, b := newStrictOwner(t, self, other, third), newStrictOwner(t, other, self, third)
	old := acceptOf(t, "old")
	b.answers(old, replica.Accepted{})
	term := first.winSharedTerm("first", true)
	b.equal("has closed", b.do(replica.Prepare{Key: keyNamed("strict/first"), Ballot: term}).(replica.Promise).HasClosed, true)
	b.crash()
	b.equal("closed terms", b.seenBallots().Promised, term-1)

	offer, _ := first.offer("k")
	b.answers(replica.Accept{Key: strictKey, Object: offer.Object, IsOffer: true}, replica.Outbid{Promised: term - 1, Closed: term - 1})
	b.shows(get("strict/k"), "[old]")
	b.answers(replica.Accept{Key: keyNamed("strict/new"), Object: offer.Object, IsOffer: true}, replica.Accepted{})
}

// Otherwise every offer would be refused until the next session.
func TestRefusedOfferTellsOfClosedTerms(t *testing.T) {
	b := newStrictOwner(t, self, other, third)
	closed := register.TermEnd(b.winSharedTerm("first", true))
	b.offer("k")
	refused := creation("k")
	refused.Above, refused.Closed = closed, closed
	b.wantCampaign(refused)
	b.equal("a later shared term", b.winSharedTerm("next", true) > closed, true)
}
