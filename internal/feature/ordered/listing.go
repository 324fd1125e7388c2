package ordered

import (
	"github.com/ringd/ringd/internal/format/scanpage"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// roundNamesMax and roundBytesMax limit one round of reads across all partitions.
	roundNamesMax = 16_000
	roundBytesMax = 4 << 20
	// The first round asks for only firstRoundBytes, and bytesPerName for each name, because members
	// reserve that much memory. It is enough unless the range has many siblings or strict tombstones.
	firstRoundBytes = 256 << 10
	bytesPerName    = 8 << 10
)

// Listing turns pages of records or index entries into a sorted list of keys. In each round, the
// caller performs the scan returned by Ask, passes its page to Add, and calls Next until it reports
// false.
type Listing struct {
	query      Query
	order      scanpage.Order
	partitions []ring.PartitionID
	// The field rest is what remains to be listed of the current range of record names, and the
	// field later holds the ranges that follow. An index query has one range for each value that it
	// asks for. Names between the ranges are never read.
	rest  replica.KeyRange
	later []replica.KeyRange
	// page is what Next has yet to handle of the last round.
	page quorum.Parts
	// limit is how many names the last round has asked for in the current range, or 0.
	limit int
}

// NewListing returns the listing of q in the given partitions. To resume an earlier listing, pass
// its Position; otherwise pass "".
func NewListing(q Query, partitions []ring.PartitionID, position string) *Listing {
	l := &Listing{query: q, order: scanpage.Order{Reverse: q.Reverse}, partitions: partitions, later: q.spans()}
	for {
		l.beginSpan()
		l.rest = l.order.After(l.rest, replica.KeyRange{From: position, To: position})
		if l.rest.Contains(l.rest.From) || len(l.later) == 0 {
			return l
		}
	}
}

// beginSpan advances to the next range of names in l.later, and resets the read state.
func (l *Listing) beginSpan() {
	l.rest = l.later[0]
	l.later = l.later[1:]
	l.page = quorum.Parts{}
	l.limit = 0
}

// Position returns the position from which a new Listing continues with the keys that Next has not
// yet returned.
func (l *Listing) Position() string {
	if l.query.Reverse {
		return l.rest.To
	}
	return l.rest.From
}

// IsDone reports whether Next is known to have returned the last key.
func (l *Listing) IsDone() bool { return l.page.Done && len(l.page.Parts) == 0 && len(l.later) == 0 }

// Ask returns the next scan, given the number of keys that the caller still wants, and the time as
// for Next. The Listing must not be done.
func (l *Listing) Ask(wanted int, now int64) replica.MemberScan {
	bytes := roundBytesMax
	if l.limit == 0 {
		bytes = min(bytes, firstRoundBytes+wanted*bytesPerName)
	}
	// Each further round asks for more, because most names may turn out not to match.
	l.limit = min(max(wanted, 2*l.limit), roundNamesMax)
	q := &l.query
	return replica.MemberScan{
		Range: replica.Range{
			Type: q.Type.Name, Bucket: q.Bucket, Index: q.Index, Keys: l.rest, Reverse: q.Reverse,
			Limit: l.limit, BytesMax: bytes, Heads: !q.Values,
		},
		Partitions: l.partitions,
		ExpiredBy:  now,
	}
}

// Add takes the result of the scan that Ask has returned.
func (l *Listing) Add(page quorum.Parts) { l.page = page }

// Next returns the next key. It reports false if the Listing is done, or needs another round. The
// argument now, in Unix milliseconds, decides which values have expired.
func (l *Listing) Next(now int64) (Entry, bool) {
	for len(l.page.Parts) > 0 {
		part := l.page.Parts[0]
		l.page.Parts = l.page.Parts[1:]
		if e, ok := l.query.entryOf(part, now); ok && l.rest.Contains(part.Name) {
			l.rest = l.order.After(l.rest, l.query.RecordsOf(e.name))
			return e, true
		}
	}
	switch {
	case l.page.Done && len(l.later) > 0:
		l.beginSpan()
	case l.page.Through != "":
		l.rest = l.order.After(l.rest, scanpage.Only(l.page.Through))
	}
	return Entry{}, false
}
