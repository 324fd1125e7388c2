package register

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// A Proposer holds the inputs, other than the key's stored state, that an owner needs to propose a
// write.
type Proposer struct {
	// Slot is the owner's index among the owners of the key's partition.
	Slot int
	// Generation is the generation of the ring's epoch. It grows with each disaster recovery.
	Generation uint64
	// Floor is added to the minimum ballot of new leaders, to keep new key versions above those
	// issued earlier (see FloorAbove). It never decreases, and is less than 2^62 + 2^51.
	Floor causal.Ballot
	// Incarnation identifies a period without a restart or data loss. A vnode sends a
	// proposal before it is on disk, so after a crash it can't know which ballots it has used. It
	// therefore leads a key only during the incarnation in which it was elected.
	Incarnation uint64
	// Campaign is the ballot for which this vnode is currently collecting promises (Paxos phase 1), or
	// 0. Concurrent writes reuse it, so that they don't keep outbidding each other.
	Campaign causal.Ballot
	// Now is the wall-clock time against which expiry is checked. The field Time is the timestamp for a
	// new value.
	Now  time.Time
	Time causal.HLC
	// OnceClosed is the cutoff for exactly-once requests. All owners reject request ids created at or
	// before it, so the key no longer needs to remember those ids. It normally lags the current time by
	// slightly more than OnceWindow, and does not advance while an owner is down. OnceMax is the
	// maximum number of newer ids that the key remembers. Retried writes may use twice that number.
	OnceClosed time.Time
	OnceWindow time.Duration
	OnceMax    int
	// Patcher is needed only for a write with a patch.
	Patcher Patcher
}

// A Patcher applies partial updates (patches) to values. Their format is opaque to this package.
type Patcher interface {
	// Patched applies the write's patch to the given value, and returns a write of the full result. It
	// returns an error if the patch can't be applied.
	Patched(replica.Write, causal.Sibling) (replica.Write, *replica.Error)
}

// Decision is the result of [Owner.Propose].
type Decision struct {
	// Register is the key's new Paxos state, which the owner must store. If the field Campaign is 0, it
	// is also the proposal to send to the other owners.
	Register causal.Object
	// Campaign is the ballot that a majority has to promise before the write can be applied, or 0.
	Campaign causal.Ballot
	// Version is the version assigned to the write, and Refusal is the reason why the write was
	// rejected, if it was. See replica.Proposed.
	Version causal.Ballot
	Refusal *replica.Error
	// Step is the result if the write is a transaction step, such as a lock or a commit, and nil
	// otherwise.
	Step *replica.StepAnswer

	// The remaining fields are set only by [Owner.ProposeOrOffer].

	// Offer, if not empty, is the first state of a new key. It may be sent directly to one other owner,
	// skipping Paxos phase 1.
	Offer causal.Object
	// Closed, if not 0, is a ballot up to which the owner must reject proposals for all keys of the
	// partition that have this key's replication factor.
	Closed causal.Ballot
}

// floor returns the ballot that every new leader's ballot must exceed.
func (p Proposer) floor() causal.Ballot { return p.Floor + generationStart(p.Generation) }

// Propose applies the write in m if the owner is the key's leader, or has just been elected.
// Otherwise it starts an election (Paxos phase 1) by setting Decision.Campaign.
//
// Even a write that changes nothing, such as one whose condition fails, must be accepted by a
// majority. Only the other owners can confirm that the leader's state is still the latest.
func (o Owner) Propose(p Proposer, m replica.Propose) Decision {
	promised := max(o.Promised(), m.Above, p.floor())
	if o.leads(p.Incarnation, promised) {
		return p.apply(o.Object, m, o.Class, o.Object.Ballots().Accepted+1)
	}
	campaign := p.Campaign
	if campaign < promised || campaign <= o.Object.Ballots().Accepted {
		campaign = NextTerm(promised, p.Slot)
	}
	if used := m.Latest.Ballots().Accepted; m.Won.Ballot == campaign && used >= firstAfterCampaign(campaign) {
		// This owner has led the same term before, and its disk has lost the record.
		campaign = NextTerm(used, p.Slot)
	}
	if m.Won == (replica.Campaign{Ballot: campaign, Incarnation: p.Incarnation}) && campaign == p.Campaign {
		latest := causal.LatestRegister(o.Class, o.Known, causal.Known{Object: m.Latest})
		return p.apply(latest, m, o.Class, firstAfterCampaign(campaign))
	}
	after, _ := o.Promise(campaign)
	return Decision{Register: after, Campaign: campaign}
}

// leads reports whether the owner is still the key's leader: its vnode proposed the stored state in
// the given incarnation (since its last restart), no higher ballot was promised, and its term has
// ballots left.
func (o Owner) leads(incarnation uint64, promised causal.Ballot) bool {
	ballot := o.Object.Ballots().Accepted
	return o.Object.HasVote() && o.Object.State().State.Leader == incarnation &&
		promised <= ballot && ballot+1 < TermEnd(ballot)
}
