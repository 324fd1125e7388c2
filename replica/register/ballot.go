package register

import (
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// A ballot has three fields, from most to least significant: an election number (a counter that each leader
// election increments), the leader's slot (its index among the key's owners), and a sequence
// number. Election number and slot together form the term, so different owners never share a term. A promise
// has sequence number 0, and the leader numbers its proposals from 1.
const (
	sequenceBits = 16
	slotBits     = 4

	sequenceMask = 1<<sequenceBits - 1

	// sharedSlot takes the place of the leader's slot number in the ballots of a [SharedTerm], the
	// term in which a partition's new keys are created. No owner has this number, so these ballots
	// never collide with those of an election for a single key.
	sharedSlot = 1<<slotBits - 1
)

// This is a compile-time check that every owner's slot number is below sharedSlot, and so fits in
// slotBits.
const _ = uint(sharedSlot - ring.ReplicasMax)

// Each disaster recovery starts a new generation of the cluster state, and raises the minimum
// ballot by 2^32 elections, so that old ballots are not reused. The minimum stops rising at
// generationMax, because ballots serve as key versions, which must stay below 2^63.
const (
	generationShift = 32 + slotBits + sequenceBits
	generationMax   = 1 << 10
)

// generationStart returns the lower bound on new ballots in the given generation of the cluster
// state. It is 0 until the first disaster recovery.
//
// A disaster recovery may return a partition to a former owner, which does not know the ballots
// that its successor used. Without a new lower bound, the former owner could reuse those ballots
// for different values, and issue versions that clients have already seen.
func generationStart(generation uint64) causal.Ballot {
	return causal.Ballot(min(max(generation, 1), generationMax)-1) << generationShift
}

// GenerationEnd returns an exclusive upper bound on the ballots used in the given generation of the
// cluster state, assuming that Proposer.Floor is 0.
func GenerationEnd(generation uint64) causal.Ballot {
	return generationStart(generation) + 1<<generationShift
}

// FloorAbove returns the value for Proposer.Floor that makes all new ballots exceed b, in the given
// generation of the cluster state and all later ones.
func FloorAbove(b causal.Ballot, generation uint64) causal.Ballot {
	return b - min(b, generationStart(generation))
}

// termStart returns the first ballot of the leader's term that contains b. That is the ballot that
// the owners promised.
func termStart(b causal.Ballot) causal.Ballot { return b &^ sequenceMask }

// firstAfterCampaign returns the ballot for a new leader's first proposal, given the ballot with
// which it was elected. Proposals are normally numbered from 1. In a [SharedTerm] they are numbered
// from 2, because 1 is reserved for a write that creates a key without an election
// (Decision.Offer).
func firstAfterCampaign(campaign causal.Ballot) causal.Ballot {
	if IsShared(campaign) {
		return campaign + 2
	}
	return campaign + 1
}

// slotOf returns the slot of the owner whose term contains b.
func slotOf(b causal.Ballot) int { return int(b >> sequenceBits & (1<<slotBits - 1)) }

// TermEnd returns the last ballot of the leader's term that contains b. No proposal uses that
// ballot, so it is above all of the term's proposals and below the next term.
func TermEnd(b causal.Ballot) causal.Ballot { return b | sequenceMask }

// NextTerm returns a ballot higher than b, with which the owner of the given replica slot starts an
// election.
func NextTerm(b causal.Ballot, slot int) causal.Ballot {
	election := b>>(sequenceBits+slotBits) + 1
	return (election<<slotBits | causal.Ballot(slot)) << sequenceBits
}
