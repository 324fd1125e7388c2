package vnode

import (
	"slices"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode/internal/records"
)

// The checks in this file keep one site's broken disk or wrong clock from deleting values at all sites.

const (
	// scanTrustedFor is how long a scan counts as proof that no record is lost.
	scanTrustedFor = 10 * time.Minute
	// scanPagesAtOnce is how far one request advances that scan. The rest of the request's work is repeated each time.
	scanPagesAtOnce = 16
	// siteSkewMax is how much earlier than this site another one may let values expire.
	siteSkewMax = 5 * time.Minute
)

// checkNoneLost returns nil if a key without a record may count as deleted, because a recent scan has found all records that
// the roots sum up. Otherwise it continues such a scan, and the error may tell the sender to ask again.
func (p *partition) checkNoneLost() error {
	t, life := p.sparse, p.life
	isProven := func() bool { return t == nil || p.view.Now.Sub(t.confirmedAt) < scanTrustedFor }
	err := p.scanUntil(isProven, nil)
	for pages := 1; pages < scanPagesAtOnce && err != nil && t.scan != nil; pages++ {
		err = p.scanUntil(isProven, nil)
	}
	if p.life != life {
		return p.errDoubted()
	}
	return err
}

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
