package request

import (
	"errors"
	"time"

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

// restoreGroup restores a record of a strict key. It reports false, with nothing done, unless the record is a group or its deletion.
func (c *Core) restoreGroup(t replica.BucketType, k replica.Key, r *ringdv1.Record, overwrite bool) (_ restoreOutcome, isGroup bool, err error) {
	id, isGroup := store.GroupAt(t, k)
	if !isGroup {
		return 0, false, nil
	}
	saved := new(group.Group)
	if !r.Deleted {
		if saved, err = group.Decode(r.Siblings[len(r.Siblings)-1].GetValue()); err != nil {
			return 0, !errors.Is(err, group.ErrFormat), err
		}
	}
	var earlier []*group.Group
	for _, value := range r.Earlier {
		if g, err := group.Decode(value); err == nil { // a value that is no group has no keys
			earlier = append(earlier, g)
		}
	}
	s, err := c.redis()
	if err != nil {
		return 0, true, err
	}
	switch outcome, err := s.Restore(id, saved, earlier, overwrite); {
	case outcome == group.Done && r.Deleted:
		return ringdv1.RestoreResponse_DELETED, true, err
	case outcome != group.Done && !r.Deleted && len(saved.Live(time.UnixMilli(c.expiredBy()))) == 0:
		return ringdv1.RestoreResponse_EXPIRED, true, err
	default:
		return restoreOutcomes[outcome], true, err
	}
}
