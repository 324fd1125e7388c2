package state

import "github.com/ringd/ringd/replica"

// MoveHome changes the home of a shared bucket type: the only site that accepts its strict writes
// and exactly-once increments. It promotes this site, demotes it, or records news about a home at
// another site.
type MoveHome struct {
	Name      string `json:"name"`
	Elsewhere bool   `json:"elsewhere"`
	// DemotedAt, Term and Handover are new values for the same fields of the bucket type's
	// replica.Sharing.
	DemotedAt int64            `json:"demoted_at,omitempty"`
	Term      replica.HomeTerm `json:"term,omitzero"`
	Handover  replica.Handover `json:"handover,omitzero"`
	// Was is the Sharing on which the command is based. If the bucket type's Sharing differs, the
	// command is refused with KindAborted. If it is nil, the
	// command only promotes or demotes this site, and Sharing.Term stays the same.
	Was *replica.Sharing `json:"was,omitempty"`
}

func (s *State) moveHome(c MoveHome) error {
	t, ok := s.BucketTypes[c.Name]
	was := t.Sharing
	switch {
	case !ok:
		return replica.NoBucketType(c.Name)
	case !t.IsShared() || !t.NeedsHome():
		return replica.Errorf(replica.KindPrecondition,
			"bucket type %q has no home site: only shared types of strict keys or counters do", c.Name)
	case c.Was == nil && was.HomeElsewhere == c.Elsewhere:
		return nil
	case c.Was == nil:
		c.Term = was.Term
		c.Handover = replica.Handover{}
	case *c.Was != was:
		return replica.Errorf(replica.KindAborted, "the home of bucket type %q has changed meanwhile: try again",
			c.Name)
	}
	if was.HomeElsewhere != c.Elsewhere || was.Term != c.Term {
		if err := s.raiseEpoch(); err != nil {
			return err
		}
	}
	if was.HomeElsewhere != c.Elsewhere {
		t.Sharing.HomeMovedIn = s.Ring.Epoch()
		t.Sharing.ReadOnly = was.ReadOnly && c.Elsewhere // a promotion makes the type writable
	}
	t.Sharing.HomeElsewhere = c.Elsewhere
	t.Sharing.DemotedAt = c.DemotedAt
	t.Sharing.Term = c.Term
	t.Sharing.Handover = c.Handover
	s.BucketTypes[c.Name] = t
	return nil
}
