package store

import (
	"slices"
	"strconv"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/replica"
)

// GroupAt returns the group that a key stores. It reports false for all other keys.
func GroupAt(t replica.BucketType, k replica.Key) (group.ID, bool) {
	if t.Name != state.RedisType || !t.Linearizable {
		return group.ID{}, false
	}
	db, _ := strconv.Atoi(k.Bucket)
	_, hasHash := group.HashIn(k.Key)
	return group.ID{DB: db, Name: k.Key}, hasHash && db >= 0 && db < command.Databases && Bucket(db) == k.Bucket
}

// Save returns what a backup keeps of the stored value of a group, and when that expires. It is nil if the group has no keys. A value
// that is no group gives group.ErrFormat.
func (s *Store) Save(id group.ID, value []byte) (saved []byte, expiresAt int64, _ error) {
	g, err := group.Decode(value)
	if err == nil {
		g, err = s.withCommitted(id, g)
	}
	if err != nil {
		return nil, 0, err
	}
	if g = g.Saved(s.member.TimeOfDay().Earliest); g == nil {
		return nil, 0, nil
	}
	return g.Encode(), g.ExpiresAt(), nil
}

// Restore brings back those keys of a saved group that are missing. With overwrite, the group gets exactly the saved keys, or none if
// saved is nil. The outcome is group.Done, Equal or Kept.
func (s *Store) Restore(id group.ID, saved *group.Group, overwrite bool) (group.Outcome, error) {
	if !s.calls.Enter() {
		return 0, errStopping
	}
	defer s.calls.Leave()
	step, deadline := group.Step{Kind: group.StepAdd}, clock.Now().Add(callWithin)
	if overwrite {
		step.Kind = group.StepReplace
	}
	if saved != nil {
		step.Entries = saved.Live(s.member.TimeOfDay().Earliest)
	}
	if slices.ContainsFunc(step.Entries, func(e group.Entry) bool { return !id.Has(command.Key{DB: id.DB, Name: e.Name}) }) {
		return 0, replica.Invalid("value", "has a Redis key that belongs to another record")
	}
	if err := s.prepare(deadline); err != nil {
		return 0, err
	}
	result, err := s.insist(id, step, deadline)
	return result.Outcome, err
}
