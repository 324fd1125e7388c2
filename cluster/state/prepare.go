package state

import (
	"slices"

	"github.com/ringd/ringd/replica"
)

// Release 0.8 has to reach the same state as this release, or be unable to decode the command. That holds
// even if all members are listed with 0.9: a member that is downgraded applies the commands that it has
// missed, before the log can refuse its start. So a command with a new outcome needs a new field.

// Prepare returns c as it has to be written into the log, or an error if c must stay out of the log.
// The member that has made c and the leader both call it. s may be nil.
func (s *State) Prepare(c Command) (Command, error) {
	if s == nil {
		return c, nil
	}
	if s.isUntimedRaise(c) {
		return c, replica.Invalid("once_window", "can't be raised by a command that lacks its time")
	}
	for _, t := range s.typesDefinedBy(c) {
		if err := s.checkKeepsIndexes(t); err != nil {
			return c, err
		}
		c.HasCompoundIndex = c.HasCompoundIndex || t.Indexes.HasCompound()
	}
	stale := s.grantsEndedBy(c)
	// A deletion may leave its grants behind, because they open nothing until the name is used again.
	if old := s.membersWhere(capabilityRevocations, false); old != "" && len(stale) > 0 && c.DeleteBucketType == nil {
		return c, replica.Errorf(replica.KindPrecondition,
			`grants on the deleted bucket type %q would open the new one: `+
				`revoke them ("ringctl user list" and "ringctl role list" show them), or first upgrade %s`,
			slices.Min(stale), old)
	}
	c.EndsGrants = s.Has(capabilityRevocations) && (c.EndsGrants || len(stale) > 0)
	return c, nil
}

// typesDefinedBy returns the bucket types that c creates or replaces.
func (s *State) typesDefinedBy(c Command) []replica.BucketType {
	var shared []replica.BucketType
	switch {
	case c.CreateBucketType != nil:
		return []replica.BucketType{*c.CreateBucketType}
	case c.UpdateBucketType != nil:
		return []replica.BucketType{*c.UpdateBucketType}
	case c.ShareType != nil:
		shared = append(shared, c.ShareType.Type)
	case c.SetLink != nil:
		shared = append(shared, c.SetLink.Share...)
	}
	return slices.DeleteFunc(shared, func(t replica.BucketType) bool {
		_, exists := s.BucketTypes[t.Name]
		return exists
	})
}

// grantsEndedBy returns the names of the bucket types whose grants c would end with Command.EndsGrants.
func (s *State) grantsEndedBy(c Command) []string {
	changesTypes := c.DeleteBucketType != nil || c.CreateBucketType != nil || c.UpdateBucketType != nil ||
		c.ShareType != nil || c.SetLink != nil
	if !changesTypes || s.Accounts == nil {
		return nil
	}
	c.EndsGrants = false // The leader may get it set, and Apply would then remove the grants, or fail.
	next, err := s.Apply(c)
	if err != nil {
		return nil
	}
	return next.typesWithStaleGrants(s)
}
