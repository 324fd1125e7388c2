package memberindex

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/ringd/ringd/internal/base/sortkey"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Entry is an entry of an index. It counts only if its Generation is the present one of its Partition.
type Entry struct {
	// Name is a stored key, or in a secondary index a term with a key (see term.CutEntry).
	Name       []byte
	Partition  ring.PartitionID
	Generation Generation

	// The other fields let a scan of keys pass over dead ones without reading their records.

	// Expiry is the records.LastExpiry of a key that has a value.
	Expiry int64
	// Tombstone is the record of a deleted strict key, unless a transaction still uses that key.
	Tombstone []byte
}

// KeyValue returns the value of an object's entry in the index of keys, and whether it has an entry.
// A deleted strict key has one, because its deletion may be accepted here but never be chosen.
//
//	                    +--------------+-------------+----------+
//	expiring key        | version (1B) | expiry (8B) | CRC (4B) |
//	                    +--------------+-------------+----------+
//	                    +--------------+--------+------------------------------+----------+
//	deleted strict key  | version (1B) | 0 (8B) | object (causal.AppendObject) | CRC (4B) |
//	                    +--------------+--------+------------------------------+----------+
//
// The value of any other entry is empty.
func KeyValue(o causal.Object) (value []byte, isListed bool) {
	switch {
	case o.Live() || o.IsUnsettled():
		return LiveValue(records.LastExpiry(o)), true
	case o.State() != nil:
		return records.Seal(causal.AppendObject(records.EncodeNumber(0), o)), true
	}
	return nil, false
}

// LiveValue returns the KeyValue of an object with a value, given its records.LastExpiry.
func LiveValue(expiry int64) []byte {
	if expiry == 0 {
		return nil
	}
	return records.Seal(records.EncodeNumber(uint64(expiry)))
}

// Scan calls yield for the entries of all partitions and generations in the range of m, until yield
// returns false. Entries with the same name are adjacent. Their slices are valid during the call only.
func Scan(scan records.ScanFunc, m *replica.Range, yield func(Entry) bool) error {
	r := storage.MemberIndexRange(m.Type, m.Index, m.Bucket)
	prefixBytes := len(r.Lower)
	r.Lower = sortkey.Append(r.Lower, []byte(m.Keys.From))
	if m.Keys.To != "" {
		r.Upper = storage.AppendMemberIndexPrefix(nil, m.Type, m.Index, m.Bucket, m.Keys.To)
	}
	var corruption error
	err := scan(r.Lower, r.Upper, func(key, value []byte) bool {
		var e Entry
		e, corruption = decodeEntry(key[prefixBytes:], value)
		return corruption == nil && yield(e)
	})
	return cmp.Or(err, corruption)
}

var errMalformed = fmt.Errorf("decoding a record of a member-wide index: %w", causal.ErrMalformed)

// decodeEntry decodes an entry, given the part of its key that follows the bucket.
func decodeEntry(key, value []byte) (Entry, error) {
	name, suffix, err := sortkey.Cut(key)
	if err != nil || len(suffix) != suffixBytes {
		return Entry{}, errMalformed
	}
	e := Entry{Name: name}
	e.Partition, e.Generation = ownerOf(key)
	if len(value) == 0 {
		return e, nil
	}
	const expiryBytes = 8
	body, err := records.Unseal(value)
	if err != nil || len(body) < expiryBytes {
		return Entry{}, errMalformed
	}
	e.Expiry = int64(binary.BigEndian.Uint64(body))
	if len(body) > expiryBytes {
		e.Tombstone = body[expiryBytes:]
	}
	return e, nil
}

// Scan calls yield for the storage keys and values of the share's entries. It reads the whole index.
func (s Share) Scan(engine storage.Reader, yield func(key, value []byte) bool) error {
	r := storage.MemberIndexRange(s.Type, s.Index)
	return engine.Scan(r.Lower, r.Upper, func(key, value []byte) bool {
		id, generation := ownerOf(key)
		return id != s.Partition || generation != s.Generation || yield(key, value)
	})
}
