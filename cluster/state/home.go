package state

import "github.com/ringd/ringd/replica"

// CapabilityTerms says that a member knows the Term and the Handover of replica.Sharing.
const CapabilityTerms = capabilityWire8

// MoveHome makes this site the home of a shared type, or ends that, or records what the site knows of other homes.
type MoveHome struct {
	Name      string `json:"name"`
	Elsewhere bool   `json:"elsewhere"`
	// DemotedAt, Term and Handover are as in replica.Sharing.
	DemotedAt int64            `json:"demoted_at,omitempty"`
	Term      replica.HomeTerm `json:"term,omitzero"`
	Handover  replica.Handover `json:"handover,omitzero"`
	// Was is the Sharing on which the command is based. If the type has another one, the command is refused with KindAborted.
	// Was needs CapabilityTerms. A command without it changes only the site's role, and begins no term.
	Was *replica.Sharing `json:"was,omitempty"`
}

func (s *State) moveHome(c MoveHome) error {
	t, ok := s.BucketTypes[c.Name]
	was := t.Sharing
	switch tooOld := s.checkAllHave(CapabilityTerms, "whose homes have no terms"); {
	case !ok:
		return replica.Errorf(replica.KindNotFound, "there is no bucket type %q", c.Name)
	case !t.IsShared() || !t.NeedsHome():
		return replica.Errorf(replica.KindPrecondition, "bucket type %q has no home site: only shared types of strict keys or counters do", c.Name)
	case c.Was == nil && was.HomeElsewhere == c.Elsewhere:
		return nil
	case c.Was == nil:
		c.Term, c.Handover = was.Term, replica.Handover{}
	case tooOld != nil:
		return tooOld
	case *c.Was != was:
		return replica.Errorf(replica.KindAborted, "the home of bucket type %q has changed meanwhile: try again", c.Name)
	}
	if was.HomeElsewhere != c.Elsewhere || was.Term != c.Term {
		if err := s.raiseEpoch(); err != nil {
			return err
		}
	}
	if was.HomeElsewhere != c.Elsewhere {
		t.Sharing.HomeMovedIn = s.Ring.Epoch()
		t.Sharing.ReadOnly = was.ReadOnly && c.Elsewhere // a promotion opens the type
	}
	t.Sharing.HomeElsewhere, t.Sharing.DemotedAt, t.Sharing.Term, t.Sharing.Handover = c.Elsewhere, c.DemotedAt, c.Term, c.Handover
	s.BucketTypes[c.Name] = t
	return nil
}

// usesTerms reports whether a member needs CapabilityTerms to read t.
func usesTerms(t replica.BucketType) bool {
	return t.Sharing.Term != replica.HomeTerm{} || t.Sharing.Handover != replica.Handover{}
}
