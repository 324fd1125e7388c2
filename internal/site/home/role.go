package home

import (
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

// Site is what another site has said of a type, in a hello or in an answer.
type Site struct {
	// Name is that of the link over which the site was reached.
	Name, ClusterID string
	Sharing         replica.Sharing
	// KeepsTerms says that all members of the site have state.CapabilityTerms.
	KeepsTerms bool

	// The other fields are for Decide. IsSilent says that the site has not answered. Its Sharing is then that of a hello, or zero.
	IsSilent bool
	// IsSource says that the type's writes come from the site. IsCopied says that all from before Sharing.DemotedAt are here.
	IsSource, IsCopied bool `json:"-"`
	// HasDiverged says that the link with the site has stopped, because each of the two may have writes that the other lacks.
	HasDiverged bool `json:"-"`
}

func isHome(s replica.Sharing) bool { return s.ID != 0 && !s.HomeElsewhere }

// isInMove reports whether a site was demoted, and knows of no later home.
func isInMove(s replica.Sharing) bool {
	return s.Handover.Stage == replica.HandoverOffered || s.Handover.Stage == replica.HandoverGranted
}

// isUnordered reports whether a home was promoted by a release without terms. No site can tell whether a term is later than its.
func isUnordered(s replica.Sharing) bool {
	return isHome(s) && s.Term == replica.HomeTerm{} && s.HomeMovedIn != replica.Sharing{}.HomeMovedIn
}

// Command returns the command that gives a type the next Sharing, unless the type has changed by then. In a cluster that keeps no
// terms, it changes only the role.
func Command(agreed *state.State, t replica.BucketType, next replica.Sharing) state.Command {
	move := &state.MoveHome{Name: t.Name, Elsewhere: next.HomeElsewhere, DemotedAt: next.DemotedAt}
	if agreed.Has(state.CapabilityTerms) {
		move.Term, move.Handover, move.Was = next.Term, next.Handover, &t.Sharing
	}
	return state.Command{MoveHome: move}
}

// Demote returns the Sharing after a demotion. A home offers a handover. A deposed home lets its keys be replaced.
func Demote(own replica.Sharing, now time.Time) replica.Sharing {
	switch {
	case isHome(own):
		own.HomeElsewhere, own.DemotedAt, own.Handover.Stage = true, now.UnixMilli(), replica.HandoverOffered
	case own.Handover.Stage == replica.HandoverDeposed:
		own.Handover.Stage = ""
	}
	return own
}

// Promote returns the Sharing after a promotion. The term's number is the time, unless a known term has a higher one. So of two
// sites that are promoted without knowing of each other, the later one stays the home.
func Promote(own replica.Sharing, others []Site, now time.Time, random uint64) replica.Sharing {
	own.Term = replica.HomeTerm{Number: max(latestTerm(own, others).Number+1, uint64(max(0, now.UnixMilli()))), ID: random}
	own.HomeElsewhere, own.DemotedAt, own.Handover = false, 0, replica.Handover{}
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

// Hear returns the Sharing of t after the hello of another site. Self is this site's cluster id.
func Hear(self string, t replica.BucketType, other Site) replica.Sharing {
	own, theirs := t.Sharing, other.Sharing
	isLater := theirs.Term.Compare(own.Term) > 0
	switch {
	case !t.NeedsHome():
	case isInMove(own) && isHome(theirs) && (!other.KeepsTerms || isUnordered(theirs)):
		// A home without a term has followed this site. The next case gives it one after its upgrade.
		own.DemotedAt, own.Handover = 0, replica.Handover{Successor: other.ClusterID}
	case isLater && isHome(own) && own.Term == replica.HomeTerm{} && theirs.Handover == replica.Handover{Successor: self}:
		own.Term = replica.HomeTerm{Number: theirs.Term.Number + 1, ID: theirs.Term.ID}
	case isLater && !isUnordered(own):
		mayHaveUnsent := isHome(own) && t.Linearizable || own.Handover.Stage == replica.HandoverDeposed
		own.Term, own.HomeElsewhere, own.DemotedAt, own.Handover = theirs.Term, true, 0, replica.Handover{Declined: own.Handover.Declined}
		if mayHaveUnsent {
			own.Handover.Stage = replica.HandoverDeposed
		}
	}
	return own
}

// CheckLine returns an error if the homes of a type don't allow writes to travel in a direction, as this site sees it.
func CheckLine(t replica.BucketType, other Site, d state.Direction) error {
	// A link from a deposed home to the new one is refused anyway, but the operator has to learn of the demotion first.
	isKept := func(s, other replica.Sharing, receives bool) bool {
		return s.Handover.Stage == replica.HandoverDeposed && (receives || isHome(other))
	}
	const deposed = "%s has ceased to be the home of bucket type %q without a handover, and may have writes that the new home lacks: export those that you need, " +
		"demote it, and link the type again; or demote the new home, and promote the former"
	switch own, theirs := t.Sharing, other.Sharing; {
	case !t.NeedsHome():
	case isHome(own) && isHome(theirs):
		return refusal("both sites are the home of bucket type %q: demote %s, or unlink the type", t.Name, earlierOf(own, theirs))
	case isKept(own, theirs, d.Receives):
		return refusal(deposed, "this site", t.Name)
	case isKept(theirs, own, d.Sends):
		return refusal(deposed, "the other site", t.Name)
	case t.Linearizable && (d.Receives && isHome(own) || d.Sends && isHome(theirs)):
		return refusal("the strict keys of bucket type %q travel only from their home to a mirror: link the type in the other direction", t.Name)
	case t.Linearizable && d.Receives && isHome(theirs) && other.KeepsTerms && !isUnordered(theirs) && theirs.Term.Compare(own.Term) < 0:
		return refusal("the other site takes itself for the home of bucket type %q, and lacks the writes of a later home: demote it, and promote the site whose keys are to stay", t.Name)
	}
	return nil
}

// earlierOf names the one of two homes that was promoted first.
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
