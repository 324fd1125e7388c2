package quorum

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// digestCheck avoids quorum reads for a page of a change feed. The owner that lists the changed
// keys also sends their objects, and the check compares these with the digests at other owners. If
// a majority stores an identical object, a read would only return that object again. The check
// costs one message per owner, whereas reads would cost two per key.
type digestCheck struct {
	// changes holds, for each key whose digest was requested, the key's index in the page.
	changes []int
	// open[i] is true until the owner that was asked with sequence number digestSeqs+i has answered.
	open  []bool
	until time.Time
}

// confirm starts the digest check for the objects in m, and full reads of the other keys.
func (c *changesPageRead) confirm(now time.Time, m replica.ChangesAnswer, fx *Effects) {
	f, keys := &c.digestCheck, make([]replica.Key, 0, len(m.Objects))
	for i, k := range m.Keys {
		c.page.Changes[i].Key = k
		if i < len(m.Objects) && len(m.Objects[i]) > 0 && c.ask.WithObjects {
			if o, err := causal.DecodeObject(m.Objects[i]); err == nil {
				c.page.Changes[i].Object = o
				f.changes = append(f.changes, i)
				keys = append(keys, k)
				continue
			}
		}
		c.beginRead(now, i, fx)
	}
	if len(keys) == 0 {
		return
	}
	need := c.view.Quorums.R
	for i, other := range newFanout(c.view, need).order[1:need] {
		f.open = append(f.open, true)
		fx.Sends = append(fx.Sends, replica.Send{
			Seq:     digestSeqs + uint32(i),
			To:      other.id,
			Message: replica.Digests{Keys: keys},
		})
	}
	f.until = earliest(c.view.Deadline, now.Add(c.view.ReadAfter))
	c.endDigestCheck()
}

// takeDigests handles the digests returned by the given owner, and starts a quorum read of each key
// whose digest differs. The slice is nil if the owner failed or timed out.
func (c *changesPageRead) takeDigests(now time.Time, owner int, digests []uint64, fx *Effects) {
	f := &c.digestCheck
	if owner < 0 || owner >= len(f.open) || !f.open[owner] {
		return
	}
	f.open[owner] = false
	for j, i := range f.changes {
		if !c.reads[i].hasBegun && (len(digests) != len(f.changes) || digests[j] != c.page.Changes[i].Object.Digest()) {
			c.beginRead(now, i, fx)
		}
	}
	c.endDigestCheck()
}

// endDigestCheck finishes the digest check once all owners have answered. Objects whose digests
// all matched need no read.
func (c *changesPageRead) endDigestCheck() {
	if slices.Contains(c.digestCheck.open, true) {
		return
	}
	for _, i := range c.digestCheck.changes {
		if !c.reads[i].hasBegun {
			c.missing--
		}
	}
	c.digestCheck = digestCheck{}
}
