package pass

import (
	"github.com/ringd/ringd/replica"
)

// comparison compares all keys of a cell (a subset of the keys) between the two sites, page by
// page. For equal pages, only a digest is sent.
type comparison struct {
	*cell
	readerIncarnation uint64
	valuesOnly        bool
	// differs is called for a page whose digests differ. It has to call continueAt or end.
	differs func(ours, theirs replica.ListCellAnswer)
	// isWanted reports whether the comparison is still of use.
	isWanted func() bool
	// ended is called when the comparison stops, with nil if it has covered all keys.
	ended func(*replica.Error)

	// goal holds the version vectors of the writes that the local vnode had when it listed the first
	// page. sourceIncarnation is its incarnation at that time, which changes if it restarts or loses
	// data.
	goal              replica.CellVectors
	sourceIncarnation uint64
	// The field from is the first key of the page being compared. equalKeys counts the keys in the
	// pages that were the same at both sites.
	from      replica.Key
	equalKeys int
}

func (c *comparison) begin() {
	c.s.comparisons++
	c.comparePage()
}

func (c *comparison) end(err *replica.Error) {
	c.s.comparisons--
	c.ended(err)
}

func (c *comparison) endThere(err *replica.Error) { c.end(remoteError(err)) }

// giveUp ends the comparison if it is no longer wanted, and reports whether it did.
func (c *comparison) giveUp() bool {
	if c.isWanted() {
		return false
	}
	c.end(replica.Errorf(replica.KindAborted, "the comparison was cancelled"))
	return true
}

func (c *comparison) comparePage() {
	if c.giveUp() {
		return
	}
	ask := replica.ListCell{
		Cell:        c.id,
		Incarnation: c.sourceIncarnation,
		From:        c.from,
		Limit:       c.s.config.PageKeys,
		ValuesOnly:  c.valuesOnly,
	}
	c.p.list(ask, expect(c.end, func(ours replica.ListCellAnswer) {
		if c.sourceIncarnation == 0 {
			c.goal, c.sourceIncarnation = ours.Known, ours.Incarnation
		}
		ask.Incarnation, ask.Unless = c.readerIncarnation, ours.Digest
		c.s.send(ask, expect(c.endThere, func(theirs replica.ListCellAnswer) {
			if theirs.Digest != ours.Digest {
				c.differs(ours, theirs)
				return
			}
			c.equalKeys += len(ours.Entries)
			c.continueAt(ours.Next)
		}))
	}))
}

// continueAt continues the comparison at the given key, after all earlier keys were handled. A zero key ends it.
func (c *comparison) continueAt(next replica.Key) {
	switch {
	case next == replica.Key{}:
		c.end(nil)
	case next.Type != c.id.Type || next.Compare(c.from) <= 0:
		c.end(replica.Errorf(replica.KindInternal,
			"comparing key range %d between sites: the listing cursor does not advance", c.id.Index))
	default:
		c.from = next
		c.comparePage()
	}
}
