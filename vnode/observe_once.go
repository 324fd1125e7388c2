package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/vnode/internal/history"
)

// observeOnce is like write, for an exactly-once addition to a HyperLogLog. The addition becomes
// a sibling that holds only its own elements, and replaces no value. So nothing else is lost if a
// merge later drops the sibling because another attempt was already applied and replaced.
//
// To limit the number of siblings, observeOnce first combines the existing ones in a separate
// write, if a majority of the owners has confirmed them.
func (pl *writePlanner) observeOnce(
	as history.VnodeRole, class int, before causal.Object, m replica.Coordinate,
) (after causal.Object, dot causal.Dot, err error) {
	if before, err = pl.batch.WithValues(m.Write.Key, before); err != nil {
		return after, dot, err
	}
	current := before.Current(pl.view.TimeReached.UnixMilli()).WithoutTombstones()
	if isConfirmed := m.Present != nil && m.Present[0] != nil; isConfirmed && len(current.Siblings) > 1 {
		join := replica.Write{
			Key:    m.Write.Key,
			Change: crdt.Observe,
			Value:  current.Siblings[0].Value,
			Expiry: current.PartExpiry(),
		}
		if before, _, err = pl.write(as, class, before, replica.Coordinate{Write: join}); err != nil {
			return after, dot, err
		}
		current = before
	}
	base := before.Without(func(s causal.Sibling) bool { return !current.HasDot(s.Dot) })
	if err := checkLimits(before, base, causal.Context{}, m); err != nil {
		return after, dot, err
	}
	m.Write.Change = crdt.Assign // the value is stored as it is
	sibling, _, err := pl.newSibling(as, class, before, causal.Context{}, &m)
	if err != nil {
		return after, dot, err
	}
	return pl.shortenContext(class, m.Write.Key, before, causal.Write(base, causal.Context{}, sibling)), sibling.Dot, nil
}
