package request

import (
	"errors"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/internal/redis/store"
	"github.com/ringd/ringd/replica"
)

// The strict key of a group also has receipts and locks. A backup must not keep them, and a restore must not overwrite them.

// savedValues returns the values of any key as a backup keeps them.
func (c *Core) savedValues(t replica.BucketType, k replica.Key, values []causal.Sibling) ([]causal.Sibling, error) {
	id, isGroup := store.GroupAt(t, k)
	if !isGroup || len(values) == 0 {
		return values, nil
	}
	s, err := c.redis()
	if err != nil {
		return nil, err
	}
	switch saved, expiresAt, err := s.Save(id, values[0].Value); {
	case errors.Is(err, group.ErrFormat):
		return values, nil
	case saved == nil:
		return nil, err
	default:
		return []causal.Sibling{{Value: saved, Expiry: expiresAt}}, nil
	}
}

var restoreOutcomes = map[group.Outcome]restoreOutcome{
	group.Done: ringdv1.RestoreResponse_WRITTEN, group.Equal: ringdv1.RestoreResponse_EQUAL, group.Kept: ringdv1.RestoreResponse_KEPT,
}

// restoreGroup restores the wanted value of a strict key, or its deletion. It reports false, with nothing done, unless that is a group.
func (c *Core) restoreGroup(t replica.BucketType, k replica.Key, wanted []causal.Sibling, overwrite bool) (_ restoreOutcome, isGroup bool, err error) {
	id, isGroup := store.GroupAt(t, k)
	var saved *group.Group
	if isGroup && len(wanted) > 0 {
		saved, err = group.Decode(wanted[0].Value)
	}
	if !isGroup || errors.Is(err, group.ErrFormat) {
		return 0, false, nil
	}
	s, err := c.redis()
	if err != nil {
		return 0, true, err
	}
	outcome, err := s.Restore(id, saved, overwrite)
	if outcome == group.Done && saved == nil {
		return ringdv1.RestoreResponse_DELETED, true, err
	}
	return restoreOutcomes[outcome], true, err
}
