package hints

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// The totals and their checksum are separate records, because earlier releases can't decode totals
// that end in a checksum.
const totalsRecord, checksumRecord = "hints", "hints.crc"

// Totals has the number of a vnode's hints and their size, by replica slot.
//
// Invariant: the totals, in memory and as stored, count all hints, including those in the open
// batch.
type Totals struct{ Count, Bytes []int64 }

func newTotals(r *ring.Ring) *Totals {
	return &Totals{Count: make([]int64, r.FirstReplicas()), Bytes: make([]int64, r.FirstReplicas())}
}

// add adds to the number and the size of a replica slot's hints. It grows the slices of t if the slot is new.
func (t *Totals) add(slot int, count, bytes int64) {
	for len(t.Count) <= slot {
		t.Count = append(t.Count, 0)
		t.Bytes = append(t.Bytes, 0)
	}
	t.Count[slot] += count
	t.Bytes[slot] += bytes
}

// countStored reads all hints of a partition, and returns their totals.
func countStored(engine storage.Reader, id ring.PartitionID, r *ring.Ring) (*Totals, error) {
	t := newTotals(r)
	for slot := range view.SlotsStored(r) {
		lower, upper := storage.HintRange(uint32(id), uint8(slot))
		if err := engine.Scan(lower, upper, func(key, value []byte) bool {
			t.add(slot, 1, int64(len(key)+len(value)))
			return true
		}); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// Recount counts a partition's hints in the storage engine, and adds a record of their totals to
// the batch b. Use it when that record is lost, and only while the partition's vnode is not
// running.
func Recount(b *storage.Batch, engine storage.Reader, id ring.PartitionID, r *ring.Ring) error {
	t, err := countStored(engine, id, r)
	if err == nil && slices.Max(t.Count) > 0 {
		t.save(b.Set, id)
	}
	return err
}

// GiveUpRanges writes to b the deletion of all hints of partition id within the given key ranges.
// Call it after Recount.
func GiveUpRanges(b *storage.Batch, id ring.PartitionID, r *ring.Ring, ranges []storage.Range) {
	var all storage.Range
	all.Lower, _ = storage.HintRange(uint32(id), 0)
	_, all.Upper = storage.HintRange(uint32(id), uint8(view.SlotsStored(r)-1))
	for _, part := range all.Intersect(ranges) {
		b.DeleteRange(part.Lower, part.Upper)
		b.Delete(records.PartitionKey(id, checksumRecord)) // makes the vnode recount its hints
	}
}

// Totals returns the number and size of the hints, which the caller must neither change nor keep.
// The first call loads them from disk. If the checksum does not match, as after corruption or a
// write by an earlier release, Totals counts the hints anew.
func (hs *Hints) Totals() (*Totals, error) {
	if hs.totals != nil {
		return hs.totals, nil
	}
	encoded, found, err := hs.batch.Lookup(records.PartitionKey(hs.batch.ID, totalsRecord))
	if err != nil {
		return nil, err
	}
	checksum, _, err := hs.batch.Lookup(records.PartitionKey(hs.batch.ID, checksumRecord))
	if err != nil {
		return nil, err
	}
	t := newTotals(hs.view.Ring)
	if found && (!bytes.Equal(checksum, encodeChecksum(encoded)) || t.decode(encoded) != nil) {
		if t, err = countStored(hs.batch, hs.batch.ID, hs.view.Ring); err != nil {
			return nil, err
		}
	}
	hs.totals = t
	return t, nil
}

// count adds to a replica slot's totals. Call it before changing the hint, or a recount of the stored hints
// would count the change twice.
func (hs *Hints) count(slot, count, bytes int) error {
	t, err := hs.Totals()
	if err != nil {
		return err
	}
	t.add(slot, int64(count), int64(bytes))
	*hs.allBytes += int64(bytes)
	t.save(hs.batch.Set, hs.batch.ID)
	return nil
}

func (t *Totals) save(set func(key, value []byte), id ring.PartitionID) {
	encoded := t.encode()
	set(records.PartitionKey(id, totalsRecord), encoded)
	set(records.PartitionKey(id, checksumRecord), encodeChecksum(encoded))
}

// encodeChecksum returns a record that holds the checksum of the given bytes:
//
//	+--------------+-----------------------------+
//	| version (1B) | CRC-32C of these bytes (4B) |
//	+--------------+-----------------------------+
func encodeChecksum(of []byte) []byte {
	return binary.BigEndian.AppendUint32([]byte{records.Version}, records.Checksum(of))
}

// encode returns a record with the totals of each replica slot, from slot 0 on:
//
//	        +--------------+-------+
//	record  | version (1B) | slots |
//	        +--------------+-------+
//	        +------------+------------+
//	slot    | Count (8B) | Bytes (8B) |
//	        +------------+------------+
func (t *Totals) encode() []byte {
	b := append(make([]byte, 0, 1+16*len(t.Count)), records.Version)
	for i := range t.Count {
		b = binary.BigEndian.AppendUint64(b, uint64(t.Count[i]))
		b = binary.BigEndian.AppendUint64(b, uint64(t.Bytes[i]))
	}
	return b
}

// decode reads a record into t, whose counts must be zero. A record with fewer replica slots than t
// is malformed.
func (t *Totals) decode(record []byte) error {
	slots := len(record) / 16
	if len(record) != 1+16*slots || slots < len(t.Count) || record[0] != records.Version {
		return fmt.Errorf("decoding hint totals (%d bytes): %w", len(record), causal.ErrMalformed)
	}
	for i := range slots {
		t.add(i, int64(binary.BigEndian.Uint64(record[1+16*i:])), int64(binary.BigEndian.Uint64(record[9+16*i:])))
	}
	return nil
}
