package scan

import (
	"bytes"
	"cmp"
	"errors"

	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/memberindex"
)

// scanFunc is storage.Reader.Scan in the direction of the request.
type scanFunc = func(lower, upper []byte, yield func(key, value []byte) bool) error

// manyScanner is an engine whose scans can share an iterator.
type manyScanner interface {
	ScanMany(reverse bool, use func(scanFunc)) error
}

// withScans calls use with the cheapest way to scan the engine.
func (s *search) withScans(engine storage.Reader, use func(scanFunc)) {
	many, scansMany := engine.(manyScanner)
	backwards, scansBackwards := engine.(storage.ReverseScanner)
	var err error
	switch {
	case scansMany:
		err = many.ScanMany(s.request.Reverse, use)
	case !s.request.Reverse:
		use(engine.Scan)
	case scansBackwards:
		use(backwards.ScanReverse)
	default:
		err = errors.ErrUnsupported
	}
	if err != nil {
		s.failAll(err)
	}
}

// failAll records a failure that is no single partition's.
func (s *search) failAll(err error) { s.failEach(Fault{Err: err, IsShared: true}) }

// failEach records f for each of the scanned partitions.
func (s *search) failEach(f Fault) {
	for id, p := range s.request.Partitions {
		if p.IsScanned {
			f.Partition = ring.PartitionID(id)
			s.faults = append(s.faults, f)
		}
	}
}

// Each of the following reads is one step of a cursor, in one of the places where names are stored.

// readRecords visits the keys of a partition.
func (s *search) readRecords(scan scanFunc, c *cursor) {
	r := s.request
	lower, upper := storage.KeysRange(uint32(c.partition), []byte(r.Type), []byte(r.Bucket),
		[]byte(c.rest.From), []byte(c.rest.To))
	var malformed error
	err := scan(lower, upper, func(key, record []byte) bool {
		var k storage.DataKey
		k, malformed = storage.ParseDataKey(key)
		return malformed == nil && s.visit(c, candidate{name: string(k.Key), partition: c.partition, record: record})
	})
	if err := cmp.Or(err, malformed); err != nil {
		s.faults = append(s.faults, Fault{Partition: c.partition, Err: err})
	}
}

// readTerms visits a partition's own entries of a secondary index.
func (s *search) readTerms(scan scanFunc, c *cursor) {
	err := s.scanTerms(scan, c.partition, c.rest, func(name string) bool {
		return s.visit(c, candidate{name: name, partition: c.partition})
	})
	if err != nil {
		s.faults = append(s.faults, Fault{Partition: c.partition, Err: err})
	}
}

// scanTerms calls yield for a range of the names of a partition's own entries, until yield returns false.
func (s *search) scanTerms(scan scanFunc, p ring.PartitionID, names replica.KeyRange, yield func(name string) bool) error {
	r := s.request
	head, upper := storage.TermsRange(uint32(p), r.Type, r.Index, r.Bucket)
	if names.To != "" {
		upper = append(bytes.Clone(head), names.To...)
	}
	return scan(append(head, names.From...), upper, func(key, _ []byte) bool { return yield(string(key[len(head):])) })
}

// readMemberIndex visits the entries of the member-wide index.
func (s *search) readMemberIndex(scan scanFunc, c *cursor) {
	r := s.request
	rest := r.Range
	rest.Keys = c.rest
	// An entry that does not count may be followed by one of the same name that does. So the cursor
	// passes such a name only when it has read the next.
	ignored := ""
	err := memberindex.Scan(scan, &rest, func(e memberindex.Entry) bool {
		name := string(e.Name)
		if ignored != "" && ignored != name && !s.visit(c, candidate{name: ignored, isPassed: true}) {
			return false
		}
		if !r.counts(e) {
			ignored = name
			return true
		}
		ignored = ""
		hasExpired := e.Expiry != 0 && e.Expiry <= r.ExpiredBy && !r.BucketType.IsStrict
		return s.visit(c, candidate{name: name, partition: e.Partition, record: e.Tombstone, isPassed: hasExpired})
	})
	if err != nil {
		s.failAll(err)
	}
}

// findRefused records a fault if a partition of c has a value that the compound index can't list.
func (s *search) findRefused(scan scanFunc, c *cursor) {
	r := s.request
	refused := r.Range
	refused.Keys = term.EntriesOfRefused(r.ExpiredBy)
	var err error
	if c.isMemberWide {
		err = memberindex.Scan(scan, &refused, func(e memberindex.Entry) bool {
			if r.counts(e) {
				s.failEach(Fault{Err: term.ErrRefused(r.Index, string(e.Name))})
			}
			return !r.counts(e)
		})
	} else {
		err = s.scanTerms(scan, c.partition, refused.Keys, func(name string) bool {
			s.failEach(Fault{Err: term.ErrRefused(r.Index, name)})
			return false
		})
	}
	if err != nil {
		s.failAll(err)
	}
}

// counts reports whether e is a current entry of one of the scanned partitions.
func (r *Request) counts(e memberindex.Entry) bool {
	if int(e.Partition) >= len(r.Partitions) {
		return false
	}
	p := r.Partitions[e.Partition]
	return p.IsMemberWide && p.Generation == e.Generation
}
