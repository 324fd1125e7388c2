package vnode

import (
	"maps"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/register"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/view"
)

// strict is what a vnode keeps in memory about its strict keys, besides their records. Losing it only costs further campaigns.
type strict struct {
	id      ring.PartitionID
	view    *view.View
	history *history.History

	// campaigns has the ballots for which the vnode is asking for promises in its present life, by key.
	campaigns map[replica.Key]causal.Ballot
	// sharedTerms has the terms in which the vnode begins new keys, by class.
	sharedTerms map[int]register.SharedTerm
	// toClose has the highest ballots of the deleted keys that reap had to keep. Their terms are closed at closeTermsAt or
	// later (see strictforget.go).
	toClose      causal.Vector
	closeTermsAt time.Time
}

// campaignsMax bounds strict.campaigns. An entry stays if its write fails. Dropping one only costs a further campaign.
const campaignsMax = 4096

// noteCampaign remembers the campaign for a key, or that there is none if ballot is 0, and the shared term of its class.
func (s *strict) noteCampaign(k replica.Key, ballot causal.Ballot, class int, shared register.SharedTerm) {
	if shared != s.sharedTerms[class] {
		if s.sharedTerms == nil {
			s.sharedTerms = make(map[int]register.SharedTerm)
		}
		s.sharedTerms[class] = shared
	}
	if ballot == 0 {
		delete(s.campaigns, k)
		return
	}
	if s.campaigns == nil || len(s.campaigns) >= campaignsMax {
		s.campaigns = make(map[replica.Key]causal.Ballot)
	}
	s.campaigns[k] = ballot
}

// withdrawOffers makes the writes whose offers are open campaign in a later term. It is called before a comparison. The
// other owner may have lost its vote for an offer, and would not get the state back from this vnode, which has not stored it.
func (s *strict) withdrawOffers() {
	maps.DeleteFunc(s.campaigns, func(_ replica.Key, b causal.Ballot) bool { return register.IsShared(b) })
}

// closeTermsUpTo promises to accept no state of the class up to the ballot b. It does nothing if b is 0.
func (s *strict) closeTermsUpTo(b causal.Ballot, class int) {
	if b > causal.BallotsOf(s.history.Seen(), class).Promised {
		s.history.RaiseSeen(causal.Ballots{Promised: b}.Vector(class))
	}
}

// forgetCampaigns ends all campaigns.
func (s *strict) forgetCampaigns() { s.campaigns = nil }

// forgetCampaignsOf ends the campaigns for the keys of a bucket type.
func (s *strict) forgetCampaignsOf(bucketType string) {
	maps.DeleteFunc(s.campaigns, func(k replica.Key, _ causal.Ballot) bool { return k.Type == bucketType })
}
