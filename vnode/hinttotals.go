package vnode

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// hintTotals are the number of hints that a vnode keeps, and their bytes, by slot.
// Invariant: they count the hints in storage, those in the open batch included. The record on disk says the same.
type hintTotals struct{ count, bytes []int64 }

func newHintTotals(slots int) *hintTotals {
	return &hintTotals{count: make([]int64, slots), bytes: make([]int64, slots)}
}

// add changes the totals of a slot, which may have been added since they were made.
func (h *hintTotals) add(slot int, count, bytes int64) {
	for len(h.count) <= slot {
		h.count, h.bytes = append(h.count, 0), append(h.bytes, 0)
	}
	h.count[slot] += count
	h.bytes[slot] += bytes
}

// countStoredHints returns the totals of the hints that scan finds.
func countStoredHints(scan func(lower, upper []byte, yield func(key, value []byte) bool) error, id ring.PartitionID, r *ring.Ring) (*hintTotals, error) {
	h := newHintTotals(r.FirstReplicas())
	for slot := range view.SlotsStored(r) {
		lower, upper := storage.HintRange(uint32(id), uint8(slot))
		if err := scan(lower, upper, func(key, value []byte) bool {
			h.add(slot, 1, int64(len(key)+len(value)))
			return true
		}); err != nil {
			return nil, err
		}
	}
	return h, nil
}

// hintTotals returns the totals, and loads them when they are first used. If their record does not match its checksum, it
// counts the hints anew. The record is then damaged, or an earlier release has written it.
func (p *partition) hintTotals() (*hintTotals, error) {
	if p.hints != nil {
		return p.hints, nil
	}
	encoded, found, err := p.batch.Lookup(records.PartitionKey(p.id, recordHintTotals))
	if err != nil {
		return nil, err
	}
	checksum, _, err := p.batch.Lookup(records.PartitionKey(p.id, recordHintChecksum))
	if err != nil {
		return nil, err
	}
	h := newHintTotals(p.view.Ring.FirstReplicas())
	if found && (!bytes.Equal(checksum, checksumRecord(encoded)) || h.decode(encoded) != nil) {
		if h, err = countStoredHints(p.batch.Scan, p.id, p.view.Ring); err != nil {
			return nil, err
		}
	}
	p.hints = h
	return h, nil
}

// save stores the totals. Their checksum is a record of its own, because earlier releases could not decode a longer one.
func (h *hintTotals) save(set func(key, value []byte), id ring.PartitionID) {
	encoded := h.encode()
	set(records.PartitionKey(id, recordHintTotals), encoded)
	set(records.PartitionKey(id, recordHintChecksum), checksumRecord(encoded))
}

// checksumRecord returns the version, and the CRC-32C of another record.
func checksumRecord(of []byte) []byte {
	return binary.BigEndian.AppendUint32([]byte{records.Version}, records.Checksum(of))
}

// countHints changes the totals of a slot. Call it before the hint is changed, because it may have to count the stored ones.
func (p *partition) countHints(slot, count, bytes int) error {
	h, err := p.hintTotals()
	if err != nil {
		return err
	}
	h.add(slot, int64(count), int64(bytes))
	if p.x.hintBytes >= 0 {
		p.x.hintBytes += int64(bytes)
	}
	h.save(p.batch.Set, p.id)
	return nil
}

// checkHintRoom returns an error if the executor has no room for growth more bytes of hints.
func (p *partition) checkHintRoom(growth int) error {
	bytes, err := p.x.allHintBytes()
	if err != nil {
		return err
	}
	if growth <= 0 || bytes+int64(growth) <= p.x.config.HintBytesMax {
		return nil
	}
	p.notice(NoticeHintRefused, "")
	if p.x.config.HintBytesMax == 0 { // a retry would be refused, too
		return replica.Errorf(replica.KindUnavailable, "member %v keeps no hints (hint_bytes_max is 0)", p.view.Self)
	}
	return replica.Errorf(replica.KindOverloaded, "member %v keeps as many hints as it may (hint_bytes_max)", p.view.Self)
}

// allHintBytes returns the size of all hints of this executor's partitions.
func (x *Executor) allHintBytes() (int64, error) {
	if x.hintBytes >= 0 {
		return x.hintBytes, nil
	}
	var total int64
	for id := range x.ids() {
		p, err := x.partition(id)
		if err != nil {
			return 0, err
		}
		h, err := p.hintTotals()
		if err != nil {
			return 0, err
		}
		for _, bytes := range h.bytes {
			total += bytes
		}
	}
	x.hintBytes = total
	return total, nil
}

// hintCount returns the totals.
func (p *partition) hintCount() error {
	h, err := p.hintTotals()
	if err != nil {
		return err
	}
	p.answerNow(replica.HintCountAnswer{
		Count: slices.Clone(h.count), Bytes: slices.Clone(h.bytes), Leaving: p.x.config.Leaving,
	})
	return nil
}

// encode returns the version, then count and bytes of each slot.
func (h *hintTotals) encode() []byte {
	b := append(make([]byte, 0, 1+16*len(h.count)), records.Version)
	for i := range h.count {
		b = binary.BigEndian.AppendUint64(b, uint64(h.count[i]))
		b = binary.BigEndian.AppendUint64(b, uint64(h.bytes[i]))
	}
	return b
}

// decode reads a record into empty totals. The record has at least as many slots as they do.
func (h *hintTotals) decode(record []byte) error {
	slots := len(record) / 16
	if len(record) != 1+16*slots || slots < len(h.count) || record[0] != records.Version {
		return fmt.Errorf("totals of hints of %d bytes: %w", len(record), causal.ErrMalformed)
	}
	for i := range slots {
		h.add(i, int64(binary.BigEndian.Uint64(record[1+16*i:])), int64(binary.BigEndian.Uint64(record[9+16*i:])))
	}
	return nil
}
