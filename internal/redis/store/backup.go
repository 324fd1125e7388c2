package store

import (
	"maps"
	"slices"
	"strconv"
	"time"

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

// Restore brings back those keys of a saved group that are missing. With overwrite, it also replaces the keys that differ, and
// removes the keys that only the earlier states of the group have. It leaves all other keys alone. The outcome is group.Done, Equal
// or Kept.
func (s *Store) Restore(id group.ID, saved *group.Group, earlier []*group.Group, overwrite bool) (group.Outcome, error) {
	if !s.calls.Enter() {
		return 0, errStopping
	}
	defer s.calls.Leave()
	step, deadline := group.Step{Kind: group.StepAdd, Entries: saved.Live(s.member.TimeOfDay().Earliest)}, clock.Now().Add(callWithin)
	if slices.ContainsFunc(step.Entries, func(e group.Entry) bool { return !id.Has(command.Key{DB: id.DB, Name: e.Name}) }) {
		return 0, replica.Invalid("value", "has a Redis key that belongs to another record")
	}
	if overwrite {
		step.Kind, step.Names = group.StepReplace, deletedKeys(saved, earlier)
		for _, e := range step.Entries {
			step.Names = append(step.Names, e.Name)
		}
		if slices.Sort(step.Names); len(step.Names) == 0 {
			return s.keep(id, deadline) // a step without names would empty the group
		}
	}
	if err := s.prepare(deadline); err != nil {
		return 0, err
	}
	result, err := s.insist(id, step, deadline)
	return result.Outcome, err
}

// keep returns the outcome of a restore that names no key of a group.
func (s *Store) keep(id group.ID, deadline time.Time) (group.Outcome, error) {
	g, err := s.readGroup(id, deadline)
	if err == nil && len(g.Live(s.member.TimeOfDay().Earliest)) == 0 {
		return group.Equal, nil
	}
	return group.Kept, err
}

// deletedKeys returns the names of the keys that an earlier state of a group has, and the saved one lacks.
func deletedKeys(saved *group.Group, earlier []*group.Group) []string {
	isDeleted := make(map[string]bool)
	for _, g := range earlier {
		for _, name := range g.Names() {
			if !saved.Entry(name).HasValue() {
				isDeleted[name] = true
			}
		}
	}
	return slices.Collect(maps.Keys(isDeleted))
}
