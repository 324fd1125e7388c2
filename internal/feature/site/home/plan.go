package home

import (
	"slices"

	"github.com/ringd/ringd/replica"
)

// Verdict is the way in which a site can be promoted to home site, or the reason why it must wait.
type Verdict int

const (
	// Forced is a promotion without the former home site's consent. It may lose writes.
	Forced Verdict = iota
	// Handover is a promotion that takes over from the demoted home site, Plan.With.
	Handover
	// CallOff cancels a handover: the site that was demoted becomes the home site again.
	CallOff

	// StillHome means that the site Plan.With is still the home site, and must be demoted first.
	StillHome
	// Copying means that the last writes of the site Plan.With are still being replicated.
	Copying
	// Declined means that the demoted site, Plan.With, has begun to cancel its handover.
	Declined
)

// Plan is the next step in promoting a site to be the home of a bucket type.
type Plan struct {
	Verdict Verdict
	With    Site
	// Ask, if non-zero, is a request that the caller must send to the site Plan.With. The caller must
	// then query the sites again and call Decide again.
	Ask Request
	// Silent has the names of the sites that have not answered. Any of them may have been promoted by force.
	Silent []string
	// IsConfirmed is true if the bucket type is shared with other sites, and all of them have answered.
	// Only then is a Handover or a CallOff certain to lose no writes.
	IsConfirmed bool
}

// Request asks another site to record a binding decision about a handover of the home role. Each
// field identifies the handover by the time of the old home's demotion (Sharing.DemotedAt).
type Request struct {
	// Grant asks the demoted home site to pass the home role to the sender. Decline asks the designated
	// successor not to take that role.
	Grant, Decline int64
}

// Answer returns this site's Sharing after applying r. The parameter from is the cluster id of r's
// sender. Answer is idempotent.
func Answer(own replica.Sharing, from string, r Request) replica.Sharing {
	switch {
	case r.Grant == own.DemotedAt && own.Handover.Stage == replica.HandoverOffered:
		own.Handover.Stage = replica.HandoverGranted
		own.Handover.Successor = from
	case r.Decline != 0 && !isHome(own):
		own.Handover.Declined = r.Decline
	}
	return own
}

// Decide plans the promotion of this site, given its cluster id (self), its Sharing (own), and the
// answers of all sites that share the bucket type with it, directly or not. The caller must read
// its Sharing before querying those sites, and record the promotion only if the Sharing is still
// unchanged.
func Decide(self string, own replica.Sharing, others []Site) Plan {
	plan := decide(self, own, others)
	for _, other := range others {
		if other.IsSilent {
			plan.Silent = append(plan.Silent, other.Name)
		}
	}
	plan.IsConfirmed = len(others) > 0 && len(plan.Silent) == 0
	return plan
}

func decide(self string, own replica.Sharing, others []Site) Plan {
	if home, ok := find(others, func(s Site) bool { return isHome(s.Sharing) }); ok {
		return Plan{Verdict: StillHome, With: home}
	}
	if other, ok := find(others, func(s Site) bool { return s.HasDiverged }); ok {
		return Plan{Verdict: Forced, With: other}
	}
	// Only the most recent home site has all writes. If two sites both claim to be that site, one was
	// promoted by an old release that did not number promotions with terms, and their order is unknown.
	latest := latestTerm(own, others)
	isLast := func(s replica.Sharing) bool { return isInMove(s) && s.Term == latest }
	last := slices.DeleteFunc(slices.Clone(others), func(s Site) bool { return s.IsSilent || !isLast(s.Sharing) })
	if isLast(own) && len(last) == 0 {
		return callOff(own, others)
	}
	// Even a forced promotion loses less if it waits for the writes of a demoted site.
	source, ok := find(others, func(s Site) bool { return s.IsSource && s.Sharing.DemotedAt != 0 && !s.IsCopied })
	if ok {
		return Plan{Verdict: Copying, With: source}
	}
	if isLast(own) || len(last) != 1 || !last[0].IsSource {
		return Plan{Verdict: Forced}
	}
	switch from := last[0]; {
	case from.Sharing.Handover.Stage == replica.HandoverOffered:
		return Plan{Verdict: Handover, With: from, Ask: Request{Grant: from.Sharing.DemotedAt}}
	case from.Sharing.Handover.Successor != self:
		return Plan{Verdict: Forced}
	case own.Handover.Declined == from.Sharing.DemotedAt:
		return Plan{Verdict: Declined, With: from}
	default:
		return Plan{Verdict: Handover, With: from}
	}
}

// callOff plans to promote the most recent home site again, cancelling its handover. If a successor
// was already granted the handover, it may be about to take over, so it must decline first.
func callOff(own replica.Sharing, others []Site) Plan {
	successor, hasAnswered := find(others, func(s Site) bool {
		return s.ClusterID == own.Handover.Successor && !s.IsSilent
	})
	switch {
	case own.Handover.Stage == replica.HandoverOffered:
		return Plan{Verdict: CallOff}
	case !hasAnswered:
		return Plan{Verdict: Forced}
	case successor.Sharing.Handover.Declined != own.DemotedAt:
		return Plan{Verdict: CallOff, With: successor, Ask: Request{Decline: own.DemotedAt}}
	}
	return Plan{Verdict: CallOff}
}

func find(sites []Site, is func(Site) bool) (Site, bool) {
	if i := slices.IndexFunc(sites, is); i >= 0 {
		return sites[i], true
	}
	return Site{}, false
}
