package quorum

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// CounterRead plans the reads needed to compute the value of a counter, and adds up their results.
// The caller begins with ReadLatest, and then carries out the step that each call returns, until
// the step is CounterComplete.
//
// A counter has a record for each recent exactly-once increment. Usually it is enough to read the
// latest of them (see counter_latest.go). Otherwise all are read, page by page. Owners fold old
// records into a sum at any time, so some may be folded before their page is read. The folded sum is
// therefore read again at the end, and the pages begin anew if the sum has advanced.
type CounterRead struct {
	// Records is the sum of the exactly-once increments.
	Records crdt.Records
	// Plain is the CRDT part that holds the ordinary (not exactly-once) increments, or nil if there are
	// none.
	Plain *Part
	pages int // pages read since the last ReadFirstPage
	// differences counts the reads of the latest increments in which the owners differed in older ones.
	differences int
}

// LatestLimits are the numbers of increments that a read asks for, one after the other. The
// first covers what a dozen callers have in flight.
var LatestLimits = [...]int{16, 64, 256, 1000}

// CounterStep is what the caller of a CounterRead does next.
type CounterStep uint8

// The values of CounterStep. For ReadLatest, the caller reads the page that Latest describes, and
// passes it to AddLatest. For ReadFirstPage or ReadNextPage, it reads that page and passes it to
// AddPage. For ReadFolded, it reads the record that sums up the old increments (crdt.Folded), and
// passes it to AddFolded.
const (
	ReadLatest CounterStep = iota
	ReadFirstPage
	ReadNextPage
	ReadFolded
	CounterComplete
)

// Latest returns the request for the step ReadLatest. The key is the prefix of all parts of the counter.
func (c *CounterRead) Latest(counter replica.Key) replica.Parts {
	return replica.Parts{Key: counter, Limit: LatestLimits[c.differences], Latest: true}
}

// AddLatest handles the page that Latest has asked for, and returns the caller's next step.
func (c *CounterRead) AddLatest(page Parts) (CounterStep, error) {
	switch {
	case page.Done:
		c.Records.AddSubtotal(page.Omitted)
		return c.AddPage(page)
	case page.OwnersDiffer && c.differences+1 < len(LatestLimits):
		c.differences++
		return ReadLatest, nil
	}
	return ReadFirstPage, nil
}

// AddPage adds a page of the counter's parts to the sum, and returns the caller's next step.
func (c *CounterRead) AddPage(page Parts) (CounterStep, error) {
	c.pages++
	for _, part := range page.Counted() {
		if err := c.add(part); err != nil {
			return 0, err
		}
	}
	switch {
	case !page.Done:
		return ReadNextPage, nil
	case c.pages > 1:
		return ReadFolded, nil
	}
	return CounterComplete, nil
}

func (c *CounterRead) add(part Part) error {
	_, name, err := crdt.CutObject(part.Name)
	if err != nil {
		return err
	}
	named, err := crdt.ParsePart(name)
	if err != nil {
		return err
	}
	if _, ok := named.RecordOf(); ok {
		return c.Records.Add(name, part.Object.Siblings)
	}
	c.Plain = new(part)
	return nil
}

// AddFolded handles the record that sums up the counter's old increments, reread after the last
// page. It returns ReadFirstPage if that sum advanced during the read, and CounterComplete
// otherwise.
func (c *CounterRead) AddFolded(folded causal.Object) (CounterStep, error) {
	again, err := c.Records.Again(folded.Siblings)
	if err != nil || !again {
		return CounterComplete, err
	}
	c.Plain = nil
	c.pages = 0
	return ReadFirstPage, nil
}
