package scan

import (
	"bytes"
	"cmp"

	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/memberindex"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Each function of this file is one turn of a cursor, in one of the places where names are stored.

// readRecords visits the keys of a partition.
func (s *search) readRecords(scan records.ScanFunc, c *cursor) {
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
func (s *search) readTerms(scan records.ScanFunc, c *cursor) {
	r := s.request
	head, upper := storage.TermsRange(uint32(c.partition), r.Type, r.Index, r.Bucket)
	if c.rest.To != "" {
		upper = append(bytes.Clone(head), c.rest.To...)
	}
	err := scan(append(head, c.rest.From...), upper, func(key, _ []byte) bool {
		return s.visit(c, candidate{name: string(key[len(head):]), partition: c.partition})
	})
	if err != nil {
		s.faults = append(s.faults, Fault{Partition: c.partition, Err: err})
	}
}

// readMemberIndex visits the entries of the member-wide index.
func (s *search) readMemberIndex(scan records.ScanFunc, c *cursor) {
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
	if err == nil {
		return
	}
	for id, p := range r.Partitions {
		if p.IsMemberWide {
			s.faults = append(s.faults, Fault{Partition: ring.PartitionID(id), Err: err, IsInIndex: true})
		}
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
