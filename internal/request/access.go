package request

import (
	"slices"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/access/pacing"
)

// bucketAccess is what a request does to one bucket, or to a range of buckets. A call lists its
// accesses once. Grants, writability, quotas, rates, usage and the write budget all read that list.
type bucketAccess struct {
	on account.Range
	// action needs a grant. It is empty if the rule of the RPC, or of the parent request, covers the access.
	action account.Action
	// size has the keys that the request names there, and the bytes that it sends.
	size pacing.Size
	// mayGrow is true if the access may add data, so that a used-up quota refuses it.
	mayGrow bool
}

// addAccess appends a to the call's accesses, or merges it into the last one.
func (c *call) addAccess(a bucketAccess) {
	c.size.Records += a.size.Records
	c.size.Bytes += a.size.Bytes
	if len(c.accesses) == 0 {
		c.accesses = append(c.firstAccesses[:0], a)
		return
	}
	last := &c.accesses[len(c.accesses)-1]
	if last.on != a.on || last.action != a.action {
		c.accesses = append(c.accesses, a)
		return
	}
	last.size.Records += a.size.Records
	last.size.Bytes += a.size.Bytes
	last.mayGrow = last.mayGrow || a.mayGrow
}

// listAccesses sets c.accesses, and checks the grants that the RPC's rule has not covered. It needs a
// caller who has passed that rule for the given range.
func (c *call) listAccesses(on account.Range) error {
	op := c.op
	ruled := account.Need{Action: ActionFrom(op.GetAction()), Range: on}
	if op.lease != nil {
		c.lease = op.lease(c)
	}
	if op.accesses == nil {
		addsNothing := c.lease != "" || op.addsNothing != nil && op.addsNothing(c.request)
		c.addAccess(bucketAccess{
			on:      on,
			action:  ruled.Action,
			size:    pacing.Size{Records: 1, Bytes: op.bytesOf(c.request)},
			mayGrow: op.class == writes && !addsNothing,
		})
		return nil
	}
	if err := op.accesses(c); err != nil {
		return err
	}
	for _, a := range c.accesses {
		need := account.Need{Action: a.action, Range: a.on}
		if a.action == "" || need == ruled {
			continue
		}
		if err := c.caller.Check(c.ctx, guard.Request{Action: op.Name, Need: need}); err != nil {
			return err
		}
	}
	return nil
}

// checkWritable refuses a write to a bucket type that is read-only or a mirror of another site's. A
// mirror's vnodes would refuse the write too, but not every write waits for their answer.
func (c *call) checkWritable() error {
	if c.core == nil { // the call comes from Administer
		return nil
	}
	for _, a := range c.accesses {
		if a.action != account.Write {
			continue
		}
		clusterState := c.core.member.State()
		if clusterState == nil {
			return nil
		}
		if sharing := clusterState.BucketTypes[a.on.Type].Sharing; !sharing.HomeElsewhere && !sharing.ReadOnly {
			continue
		}
		if err := clusterState.BucketTypes[a.on.Type].CheckWritable(); err != nil {
			return err
		}
	}
	return nil
}

// otherTypes returns the bucket types that the call accesses besides the given one, each once.
func (c *call) otherTypes(first string) (names []string) {
	for _, a := range c.accesses {
		if a.on.Type != first && !slices.Contains(names, a.on.Type) {
			names = append(names, a.on.Type)
		}
	}
	return names
}

// mayGrow reports whether the call may add data to any bucket.
func (c *call) mayGrow() bool {
	return slices.ContainsFunc(c.accesses, func(a bucketAccess) bool { return a.mayGrow })
}
