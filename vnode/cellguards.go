package vnode

import (
	"slices"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode/internal/records"
)

// siteSkewMax is how far another site's clock may be ahead before its expiries are refused.
const siteSkewMax = 5 * time.Minute

// checkSweep returns an error if a site whose clock is far ahead has deleted a value of s as expired, and it has not expired
// here.
func (x *Executor) checkSweep(s records.Stored, incoming causal.Object) error {
	soon := x.view.TimeOfDay.Add(siteSkewMax)
	isReplacedEarly := func(v causal.Sibling) bool {
		return !v.Tombstone && v.Expiry > soon.UnixMilli() && incoming.Context.Covers(v.Dot)
	}
	for _, d := range incoming.Siblings {
		// Unlike the deletion of a client, that of a sweep has expired from the start.
		at := d.Time.Time()
		if d.Tombstone && d.Expiry != 0 && d.Expiry < at.UnixMilli() && at.After(soon) && !incoming.Live() &&
			slices.ContainsFunc(s.Object.Siblings, isReplacedEarly) {
			return replica.Errorf(replica.KindPrecondition,
				"another site has let values expire by a clock that showed %s, which is still to come here: see \"A wrong clock\" in docs/sites.md",
				at.Format(time.RFC3339))
		}
	}
	return nil
}
