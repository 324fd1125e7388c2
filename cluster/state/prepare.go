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
	c.EndsGrants = s.Has(capabilityRevocations) && (c.EndsGrants || s.wouldEndGrants(c))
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

// wouldEndGrants reports whether Command.EndsGrants would change the outcome of c.
func (s *State) wouldEndGrants(c Command) bool {
	changesTypes := c.DeleteBucketType != nil || c.CreateBucketType != nil || c.UpdateBucketType != nil ||
		c.ShareType != nil || c.SetLink != nil
	if !changesTypes || s.Accounts == nil {
		return false
	}
	next, err := s.Apply(c)
	return err == nil && len(next.typesWithStaleGrants(s)) > 0
}
