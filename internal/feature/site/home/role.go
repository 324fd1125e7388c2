package home

import (
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

// Site is another site's state for a bucket type, as it reported when connecting or when queried.
type Site struct {
	// Name is the name of the link over which the site was reached.
	Name, ClusterID string
	Sharing         replica.Sharing
	// KeepsTerms is true if all members of the site have state.CapabilityTerms.
	KeepsTerms bool

	// The remaining fields are only used by Decide. IsSilent is true if the site has not answered.
	// Sharing then comes from the connection's hello message, or is zero.
	IsSilent bool
	// IsSource is true if the local site receives the bucket type's writes from this Site. IsCopied is
	// true if all of that site's writes from before Sharing.DemotedAt have arrived.
	IsSource, IsCopied bool `json:"-"`
	// HasDiverged is true if the link with the site has stopped, because each of the two may have
	// writes that the other lacks.
	HasDiverged bool `json:"-"`
}

func isHome(s replica.Sharing) bool { return s.ID != 0 && !s.HomeElsewhere }

// isInMove reports whether a handover is pending: the site was demoted, and has not yet learned of
// a new home site.
func isInMove(s replica.Sharing) bool {
	return s.Handover.Stage == replica.HandoverOffered || s.Handover.Stage == replica.HandoverGranted
}

// isUnordered reports whether s belongs to a home site that was promoted by an old release, which
// did not number promotions with terms. Such a promotion can't be ordered relative to others.
func isUnordered(s replica.Sharing) bool {
	return isHome(s) && s.Term == replica.HomeTerm{} && s.HomeMovedIn != replica.Sharing{}.HomeMovedIn
}

// Command returns the command that replaces t's Sharing with the given one, unless it has changed
// in the meantime. If the cluster lacks state.CapabilityTerms, the command changes only the site's
// role.
func Command(clusterState *state.State, t replica.BucketType, next replica.Sharing) state.Command {
	move := &state.MoveHome{Name: t.Name, Elsewhere: next.HomeElsewhere, DemotedAt: next.DemotedAt}
	if clusterState.Has(state.CapabilityTerms) {
		move.Term = next.Term
		move.Handover = next.Handover
		move.Was = &t.Sharing
	}
	return state.Command{MoveHome: move}
}

// Demote returns this site's Sharing after an operator demotes it. If the site is the home, it now
// offers a handover. If it was already deposed by another site's forced promotion, it now allows
// its keys to be overwritten.
func Demote(own replica.Sharing, now time.Time) replica.Sharing {
	switch {
	case isHome(own):
		own.HomeElsewhere = true
		own.DemotedAt = now.UnixMilli()
		own.Handover.Stage = replica.HandoverOffered
	case own.Handover.Stage == replica.HandoverDeposed:
		own.Handover.Stage = ""
	}
	return own
}

// Promote returns this site's Sharing after it becomes the home site, which begins a new term. The
// term's number is the current time, raised if necessary to exceed all known terms. So if two sites
// are promoted independently, the later promotion wins.
func Promote(own replica.Sharing, others []Site, now time.Time, random uint64) replica.Sharing {
	own.Term = replica.HomeTerm{
		Number: max(latestTerm(own, others).Number+1, uint64(max(0, now.UnixMilli()))),
		ID:     random,
	}
	own.HomeElsewhere = false
	own.DemotedAt = 0
	own.Handover = replica.Handover{}
	return own
}

func latestTerm(own replica.Sharing, others []Site) replica.HomeTerm {
	latest := own.Term
	for _, other := range others {
		if other.Sharing.Term.Compare(latest) > 0 {
			latest = other.Sharing.Term
		}
	}
	return latest
}

// Hear returns the Sharing of t, updated with the state that another site reported when connecting.
// The parameter self is this site's cluster id.
func Hear(self string, t replica.BucketType, other Site) replica.Sharing {
	own, theirs := t.Sharing, other.Sharing
	isLater := theirs.Term.Compare(own.Term) > 0
	switch {
	case !t.NeedsHome():
	case isInMove(own) && isHome(theirs) && (!other.KeepsTerms || isUnordered(theirs)):
		// The handover is complete, but an old release promoted the new home and gave it no term
		// (promotion number). Record that site as the successor. Once it is upgraded, it sees this
		// record and assigns itself a term, in the next case of this switch.
		own.DemotedAt = 0
		own.Handover = replica.Handover{Successor: other.ClusterID}
	case isLater && isHome(own) && own.Term == replica.HomeTerm{} &&
		theirs.Handover == replica.Handover{Successor: self}:
		own.Term = replica.HomeTerm{Number: theirs.Term.Number + 1, ID: theirs.Term.ID}
	case isLater && !isUnordered(own):
		wasStrictHome := isHome(own) && t.Linearizable
		mayHaveUnsent := wasStrictHome || own.Handover.Stage == replica.HandoverDeposed
		own.Term = theirs.Term
		own.HomeElsewhere = true
		own.DemotedAt = 0
		own.Handover = replica.Handover{Declined: own.Handover.Declined}
		if mayHaveUnsent {
			own.Handover.Stage = replica.HandoverDeposed
		}
	}
	return own
}

// CheckLine returns an error if the roles of the two sites (home or not) forbid replicating t in
// direction d, as seen from this site.
func CheckLine(t replica.BucketType, other Site, d state.Direction) error {
	// isKept reports whether the site with s must stay disconnected because a forced promotion
	// deposed it. It may have writes that the new home lacks, so it must not receive keys. Sending
	// to the new home is refused here too, so that the error names the real cause.
	isKept := func(s, other replica.Sharing, receives bool) bool {
		return s.Handover.Stage == replica.HandoverDeposed && (receives || isHome(other))
	}
	const deposed = "%s has ceased to be the home of bucket type %q without a handover, and may have writes that the new home lacks: export those that you need, " +
		"demote it, and link the type again; or demote the new home, and promote the former"
	own, theirs := t.Sharing, other.Sharing
	flowsIntoHome := (d.Receives && isHome(own)) || (d.Sends && isHome(theirs))
	isOtherStaleHome := isHome(theirs) && other.KeepsTerms && !isUnordered(theirs) && theirs.Term.Compare(own.Term) < 0
	switch {
	case !t.NeedsHome():
	case isHome(own) && isHome(theirs):
		return refusal("both sites are the home of bucket type %q: demote %s, or unlink the type",
			t.Name, earlierOf(own, theirs))
	case isKept(own, theirs, d.Receives):
		return refusal(deposed, "this site", t.Name)
	case isKept(theirs, own, d.Sends):
		return refusal(deposed, "the other site", t.Name)
	case t.Linearizable && flowsIntoHome:
		return refusal("the strict keys of bucket type %q travel only from their home to a mirror: link the type in the other direction", t.Name)
	case t.Linearizable && d.Receives && isOtherStaleHome:
		return refusal("the other site still acts as the home of bucket type %q, and lacks the writes of a later home: demote it, and promote the site whose keys are to stay", t.Name)
	}
	return nil
}

// earlierOf names, for an error message, whichever of two competing home sites was promoted first.
func earlierOf(own, theirs replica.Sharing) string {
	switch order := own.Term.Compare(theirs.Term); {
	case order == 0 || isUnordered(own) || isUnordered(theirs):
		return "one of them"
	case order < 0:
		return "this site, which was the home first"
	}
	return "the other site, which was the home first"
}

func refusal(format string, args ...any) error {
	return replica.Errorf(replica.KindPrecondition, format, args...)
}
