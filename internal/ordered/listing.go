package ordered

import (
	"math"
	"slices"
	"strings"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// partitionRecordsMax is the maximum number of records requested from one partition at a time. A
	// vnode would not return more anyway.
	partitionRecordsMax = 1000
	// roundRecordsMax and roundBytesMax limit one round of reads across all partitions. Each partition
	// may still return one record, however large.
	roundRecordsMax = 16_000
	roundBytesMax   = 4 << 20
	// recordsMax is the number of records after which a Listing stops reading. It bounds the time
	// and the memory spent on a page when the range contains many deleted keys.
	recordsMax = 50_000
)

// Listing merges the records of several partitions into one sorted list of keys. In each round, the
// caller performs the reads returned by Ask, passes the pages to Add, and calls Next until it
// reports false.
type Listing struct {
	query   Query
	sources []partitionBuffer
	// The field rest is what remains to be listed of the current range of record names, and the
	// field later holds the ranges that follow. An index query has one range for each value that it
	// asks for. Names between the ranges are never read.
	rest  replica.KeyRange
	later []replica.KeyRange
	// The field frontier is the name up to which every partition has been read, or "" if all were
	// read to their ends. The field ready holds the sorted records up to that name. They are safe to
	// return, because no unread record can sort before them.
	ready    []quorum.Part
	frontier string

	rounds, asked int // the rounds of reads, and the records requested, for the current range
}

// partitionBuffer holds the records that were read from one partition but lie beyond
// Listing.frontier.
type partitionBuffer struct {
	partition ring.PartitionID
	page      quorum.Parts
}

// needsRead reports whether the partition of s must be read in the next round, because its buffer is
// empty and it has more records. The exception is a page that held only deleted keys, and that the
// listing has not reached yet (l.frontier): another read would return the same page.
func (l *Listing) needsRead(s *partitionBuffer) bool {
	return len(s.page.Parts) == 0 && !s.page.Done && l.compare(s.page.First, l.frontier) <= 0
}

// NewListing returns the listing of q in the given partitions. To resume an earlier listing, pass
// its Position; otherwise pass "".
func NewListing(q Query, partitions []ring.PartitionID, position string) *Listing {
	l := &Listing{query: q, sources: make([]partitionBuffer, len(partitions)), later: q.spans()}
	for i, p := range partitions {
		l.sources[i].partition = p
	}
	for {
		l.beginSpan()
		l.advancePast(replica.KeyRange{From: position, To: position})
		if l.rest.Contains(l.rest.From) || len(l.later) == 0 {
			return l
		}
	}
}

// beginSpan advances to the next range of names in l.later, and resets the read state.
func (l *Listing) beginSpan() {
	l.rest = l.later[0]
	l.later = l.later[1:]
	l.rounds = 0
	l.asked = 0
	for i := range l.sources {
		l.sources[i].page = quorum.Parts{}
	}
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
func (l *Listing) IsDone() bool { return l.HasReadAll() && len(l.ready) == 0 }

// HasReadAll reports whether all records have been read from the partitions.
func (l *Listing) HasReadAll() bool { return l.rounds > 0 && l.frontier == "" && len(l.later) == 0 }

// IsSpent reports whether the Listing has used up its budget of recordsMax records.
func (l *Listing) IsSpent() bool { return l.asked >= recordsMax }

// advancePast makes the listing continue after the given range of record names.
func (l *Listing) advancePast(names replica.KeyRange) {
	if l.query.Reverse {
		l.rest = l.rest.Intersect(replica.KeyRange{To: names.From})
	} else {
		l.rest = l.rest.Intersect(replica.KeyRange{From: names.To})
	}
}

// Ask returns the partitions to read next and the request for them, given the number of keys that
// the caller still wants. The Listing must not be done.
func (l *Listing) Ask(wanted int) (partitions []ring.PartitionID, _ replica.Range) {
	for i := range l.sources {
		if l.needsRead(&l.sources[i]) {
			partitions = append(partitions, l.sources[i].partition)
		}
	}
	// Ask each partition for the mean share of the wanted keys plus two standard deviations, which is
	// enough for most. Each further round doubles the request, because the range may be full of deleted
	// keys.
	mean := float64(wanted) / float64(len(l.sources))
	share := math.Ldexp(min(float64(wanted), math.Ceil(mean+2*math.Sqrt(mean))+1), l.rounds)
	limit := max(1, min(int(min(share, partitionRecordsMax)), roundRecordsMax/len(partitions)))
	l.asked += limit * len(partitions)
	return partitions, replica.Range{
		Type: l.query.Type.Name, Bucket: l.query.Bucket, Index: l.query.Index, Keys: l.rest, Reverse: l.query.Reverse,
		Limit: limit, BytesMax: roundBytesMax / len(partitions),
		// With several partitions, most records read lie beyond the wanted keys, so don't fetch their
		// values.
		Heads: !l.query.Values || len(l.sources) > 1,
	}
}

// Add merges the results of a round of reads: one page for each partition returned by Ask, in the
// same order.
func (l *Listing) Add(pages []quorum.Parts) {
	l.rounds++
	frontier := ""
	for i := range l.sources {
		s := &l.sources[i]
		if l.needsRead(s) {
			s.page, pages = pages[0], pages[1:]
		}
		if !s.page.Done && (frontier == "" || l.compare(s.page.Through, frontier) < 0) {
			frontier = s.page.Through
		}
	}
	l.frontier = frontier
	for i := range l.sources {
		page := &l.sources[i].page
		for len(page.Parts) > 0 && (l.frontier == "" || l.compare(page.Parts[0].Name, l.frontier) <= 0) {
			l.ready = append(l.ready, page.Parts[0])
			page.Parts = page.Parts[1:]
		}
	}
	slices.SortFunc(l.ready, func(a, b quorum.Part) int { return l.compare(a.Name, b.Name) })
}

func (l *Listing) compare(a, b string) int {
	if l.query.Reverse {
		a, b = b, a
	}
	return strings.Compare(a, b)
}

// Next returns the next key. It reports false if the Listing is done, or needs another round. The
// argument now, in Unix milliseconds, decides which values have expired.
func (l *Listing) Next(now int64) (Entry, bool) {
	for len(l.ready) > 0 {
		part := l.ready[0]
		l.ready = l.ready[1:]
		if e, ok := l.query.entryOf(part, now); ok && l.rest.Contains(part.Name) {
			l.advancePast(l.query.recordsOf(e.name))
			return e, true
		}
	}
	if l.frontier != "" {
		l.advancePast(singleKeyRange(l.frontier))
	} else if l.rounds > 0 && len(l.later) > 0 {
		l.beginSpan()
	}
	return Entry{}, false
}
