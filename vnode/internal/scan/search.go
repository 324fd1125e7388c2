package scan

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/format/scanpage"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
)

const (
	// firstQuota is how many names without a value a cursor passes in its first step. The quota
	// doubles with each step, so all cursors advance together, with few seeks.
	firstQuota = 8
	// passedBytes is how many bytes of an expired record count like one more name that is passed.
	passedBytes = 512
	// partsPassedMax is how many further parts of a listed object cost as much as a seek past them.
	partsPassedMax = 16
)

// search finds the first names of some partitions. Its cursors alternate, until each is beyond the
// page, or they have passed too many names without a value.
type search struct {
	request *Request
	cursors []cursor
	found   nearestEntries
	// passesLeft is how many more names the search may pass, and quota how many the current step may.
	passesLeft, quota int
	decoded           causal.Object // reused for each record

	page   replica.MemberPage // set by run
	faults []Fault
}

// cursor is a position among the names of one partition, or in the member-wide index.
type cursor struct {
	partition    ring.PartitionID
	isMemberWide bool
	// last is the name that was read last, and rest the range for the next step.
	last   string
	rest   replica.KeyRange
	isDone bool
	// listedObject is the prefix of the parts of the data type's object that was listed last.
	// partsPassed counts the parts that have followed the listed one.
	listedObject string
	partsPassed  int
}

// newSearch returns a search whose cursors cover some out of all the partitions of r.
func newSearch(r *Request, cursors []cursor, some, all int) *search {
	share := scanpage.Share(r.Range, some, all)
	return &search{
		request:    r,
		cursors:    cursors,
		found:      nearestEntries{Order: scanpage.Order{Reverse: r.Reverse}, namesLeft: share.Limit, bytesLeft: share.BytesMax},
		passesLeft: r.PassedMax * some / all,
	}
}

// probe reads one name with each cursor.
func (s *search) probe(engine storage.Reader) {
	s.withScans(engine, func(scan scanFunc) { s.stepCursors(scan, 0) })
}

func (s *search) run(engine storage.Reader) { s.withScans(engine, s.finish) }

func (s *search) finish(scan scanFunc) {
	for quota := firstQuota; len(s.cursors) > 0; quota *= 2 {
		if len(s.cursors) == 1 {
			quota = s.passesLeft
		}
		quota = max(1, min(quota, s.passesLeft/len(s.cursors)))
		s.stepCursors(scan, quota)
		if s.passesLeft <= 0 {
			break
		}
	}
	for i := range s.cursors {
		s.found.endAt(s.cursors[i].last)
	}
	s.page = s.found.page()
}

// stepCursors advances each cursor until it has passed quota names without a value, and by at least
// one name. It removes the cursors that have nothing more to add to the page.
func (s *search) stepCursors(scan scanFunc, quota int) {
	for i := range s.cursors {
		c := &s.cursors[i]
		c.isDone = true // unless the step ends early
		if c.last != "" && !s.found.covers(c.last) {
			continue
		}
		s.quota = quota
		if c.last == "" && replica.IsCompound(s.request.Index) {
			s.findRefused(scan, c)
		}
		switch {
		case c.isMemberWide:
			s.readMemberIndex(scan, c)
		case s.request.Index != "":
			s.readTerms(scan, c)
		default:
			s.readRecords(scan, c)
		}
		s.passesLeft -= quota - s.quota
	}
	s.cursors = slices.DeleteFunc(s.cursors, func(c cursor) bool { return c.isDone })
}

// candidate is a name that a cursor has read.
type candidate struct {
	name      string
	partition ring.PartitionID
	// record is nil unless it came with the name. It is valid only until the cursor advances.
	record []byte
	// isPassed is set if the name is already known not to belong on the page.
	isPassed bool
}

// visit handles the next name of c, and reports whether the step goes on.
func (s *search) visit(c *cursor, next candidate) bool {
	if !s.found.covers(next.name) {
		return false
	}
	c.last = next.name
	switch {
	case c.isInListedObject():
		c.partsPassed++
	case next.isPassed || !s.list(next):
		s.quota -= 1 + len(next.record)/passedBytes
	case s.request.BucketType.HasParts:
		c.listedObject = objectPrefix(next.name)
		c.partsPassed = 0
	}
	if s.quota > 0 && c.partsPassed < partsPassedMax {
		return true
	}
	passed := scanpage.Only(c.last)
	if c.isInListedObject() {
		passed = replica.PrefixRange(c.listedObject)
	}
	c.rest = s.found.After(c.rest, passed)
	c.partsPassed = 0
	c.isDone = false
	return false
}

func (c *cursor) isInListedObject() bool {
	return c.listedObject != "" && strings.HasPrefix(c.last, c.listedObject)
}

// objectPrefix returns the prefix that a part's key shares with the other parts of its object.
func objectPrefix(key string) string {
	object, _, err := crdt.CutObject(key)
	if err != nil {
		return key
	}
	return string(crdt.AppendObject(nil, object))
}

// list adds a name to the page if the coordinator needs it, and reports whether it may have a value.
func (s *search) list(next candidate) bool {
	r := s.request
	e := replica.ScanEntry{Name: next.name, Partition: next.partition, State: unread}
	if next.record != nil {
		var err error
		s.decoded, err = causal.DecodeObjectOver(next.record, s.decoded)
		if err != nil {
			s.faults = append(s.faults, Fault{Partition: e.Partition, Err: err, CorruptKey: e.Name})
			return false
		}
		e.State = r.stateOf(s.decoded)
		if e.State == replica.ScanGone && s.decoded.Ballots().Accepted == 0 {
			return false
		}
		r.describe(&e, s.decoded, next.record)
		e.Object = bytes.Clone(e.Object)
	}
	s.found.add(e)
	return e.State != replica.ScanGone
}
