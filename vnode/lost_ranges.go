package vnode

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/hints"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/keylog"
	"github.com/ringd/ringd/vnode/internal/records"
)

// lostRanges describes which objects a vnode has lost because disk blocks were corrupt. It is
// stored as the value of incompleteRecord; older releases only check that this record exists. The
// zero value means that it is unknown which objects were lost.
type lostRanges struct {
	// ranges are the ranges of storage keys whose objects may be missing or outdated.
	ranges []storage.Range
	// seen is the vnode's version vector from before the loss. It still holds for keys outside the
	// ranges. With it, the vnode recognizes another owner's objects as outdated, even if all owners
	// have lost data.
	seen causal.Vector
	// hasSuspects is set if the ranges contain objects that have not been verified against the other
	// owners yet (see suspects.go). These begin at the storage key nextSuspect, which is kept in memory
	// only.
	hasSuspects bool
	nextSuspect []byte
	// needsOperator is true if an operator must accept the loss, because the other owners could not
	// confirm whether a surviving object is up to date.
	needsOperator bool
}

// LoseRanges is like Lose for a store that has lost changes only in the given ranges of its keys.
// Records in these ranges may be missing or outdated. If only large values are affected, the vnode
// goes on serving, because a stored value never changes.
func LoseRanges(
	b *storage.Batch,
	left storage.Reader,
	id ring.PartitionID,
	self ring.MemberID,
	clusterState Installed,
	lost []storage.Range,
) error {
	lost = slices.DeleteFunc(slices.Clone(lost), func(r storage.Range) bool { return keylog.HasOnlyOldSegments(id, r) })
	values := storage.ValuesRange(uint32(id))
	lacksRecords := slices.ContainsFunc(storage.PartitionRanges(uint32(id)), func(r storage.Range) bool {
		return r.Overlaps(lost) && !values.Contains(r.Lower)
	})
	if lacksRecords {
		if err := loseRecordsIn(b, left, id, self, clusterState, lost); err != nil {
			return err
		}
	}
	objects := objectsOf(id)
	hasObjects, err := records.HasAny(left.Scan, objects.Lower, objects.Upper)
	if hasObjects && (lacksRecords || values.Overlaps(lost)) {
		b.Set(records.PartitionKey(id, lacksValuesRecord), []byte{records.Version})
	}
	return err
}

// loseRecordsIn handles the records that survive in the lost key ranges, and may be outdated. If
// the member is an owner, it marks the objects for verification against the other owners (see
// suspects.go). Hints, and the objects of a non-owner, can't be verified, so it deletes them.
func loseRecordsIn(
	b *storage.Batch,
	left storage.Reader,
	id ring.PartitionID,
	self ring.MemberID,
	clusterState Installed,
	lost []storage.Range,
) error {
	l, err := findLostRanges(left, id, lost)
	if err != nil {
		return err
	}
	if err := Lose(b, left, id, self, clusterState); err != nil {
		return err
	}
	hints.GiveUpRanges(b, id, clusterState.Ring, lost)
	if _, isOwner := clusterState.Ring.SlotOf(id, self); isOwner {
		b.Set(records.PartitionKey(id, incompleteRecord), l.encode())
	} else if l.hasSuspects {
		for _, r := range objectsOf(id).Intersect(l.ranges) {
			b.DeleteRange(r.Lower, r.Upper)
		}
	}
	return removeDeletedTypes(b, left, id, clusterState, lost)
}

// findLostRanges returns the lostRanges of partition id after the loss of the given key ranges. The
// result includes any earlier loss that is still recorded on disk.
func findLostRanges(left storage.Reader, id ring.PartitionID, lost []storage.Range) (lostRanges, error) {
	record, err := left.Get(records.PartitionKey(id, incompleteRecord))
	if err != nil && !errors.Is(err, storage.ErrNotFound) {
		return lostRanges{}, err
	}
	l := decodeLostRanges(record)
	l.ranges = append(l.ranges, objectsOf(id).Intersect(lost)...)
	l.seen = l.seen.Join(history.StoredSeen(left.Scan, id))
	metadata := storage.Range{Lower: records.PartitionKey(id, ""), Upper: records.PartitionKey(id+1, "")}
	if metadata.Overlaps(lost) || !wasOwner(left, id) {
		l.seen = nil // an outdated vector may cover writes that the vnode has lost since
	}
	for _, r := range objectsOf(id).Intersect(lost) {
		found, err := records.HasAny(left.Scan, r.Lower, r.Upper)
		if err != nil {
			return lostRanges{}, err
		}
		l.hasSuspects = l.hasSuspects || found
	}
	return l, nil
}

// wasOwner reports whether the stored version vector is certainly an owner's. Otherwise it may
// belong to a non-owner's copy of the n=all types, and owners never rely on such a vector.
func wasOwner(left storage.Reader, id ring.PartitionID) bool {
	record, err := left.Get(records.PartitionKey(id, slotRecord))
	if err != nil {
		return errors.Is(err, storage.ErrNotFound)
	}
	slot, err := decodeSlotStatus(record)
	return err == nil && !slot.isCopy
}

func objectsOf(id ring.PartitionID) storage.Range {
	lower, upper := storage.DataRange(uint32(id))
	return storage.Range{Lower: lower, Upper: upper}
}

func (l lostRanges) contains(key []byte) bool {
	return slices.ContainsFunc(l.ranges, func(r storage.Range) bool { return r.Contains(key) })
}

// withSeenBeforeLoss returns v merged with the vnode's version vector from before a data loss. If k
// is in a lost key range, it returns v unchanged.
func (o *ownership) withSeenBeforeLoss(v causal.Vector, k replica.Key) causal.Vector {
	if len(o.lost.seen) == 0 || o.lost.contains(records.DataKey(o.id, k)) {
		return v
	}
	return v.Join(o.lost.seen)
}

// checkComparable returns an error if the Merkle trees have not been rebuilt since disk blocks were
// lost. The loss may have exposed outdated objects that are not in the trees, and anti-entropy
// would overlook them.
func (o *ownership) checkComparable() error {
	if len(o.lost.ranges) == 0 || o.hasTrees || !o.role().IsOwner {
		return nil
	}
	return replica.ReasonBeingCompared.Errorf("member %v is still rebuilding its Merkle trees of partition %d",
		o.view.Self, o.id)
}

// loseMore adds the given key ranges to those that the vnode has lost. The first argument is the
// version vector that remains valid outside all lost ranges, or nil to discard that vector.
func (o *ownership) loseMore(seen causal.Vector, more ...storage.Range) {
	if len(o.lost.seen) > 0 || len(seen) > 0 {
		o.lost.seen = seen
		o.lost.ranges = append(o.lost.ranges, more...)
		o.saveIncomplete()
	}
}

// The flags in the stored form of lostRanges.
const (
	needsOperatorFlag = 1 << iota
	hasSuspectsFlag
)

// encode returns the stored form of l:
//
//	        +--------------+------------+------+--------+----------+
//	record  | version (1B) | flags (1B) | seen | ranges | CRC (4B) |
//	        +--------------+------------+------+--------+----------+
//	        +-------------+-------------+
//	range   | lower bound | upper bound |
//	        +-------------+-------------+
//
// The vector seen and each bound follow their length as a varint. If l has no ranges and an empty
// vector, the record is only the version.
func (l lostRanges) encode() []byte {
	if len(l.ranges) == 0 && len(l.seen) == 0 {
		return []byte{records.Version}
	}
	b := []byte{records.Version, 0}
	if l.needsOperator {
		b[1] |= needsOperatorFlag
	}
	if l.hasSuspects {
		b[1] |= hasSuspectsFlag
	}
	parts := [][]byte{causal.AppendVector(nil, l.seen)}
	for _, r := range l.ranges {
		parts = append(parts, r.Lower, r.Upper)
	}
	for _, part := range parts {
		b = append(binary.AppendUvarint(b, uint64(len(part))), part...)
	}
	return records.Seal(b)
}

// decodeLostRanges decodes a record. If it is corrupt, all keys count as lost, and an operator must
// accept the loss.
func decodeLostRanges(record []byte) lostRanges {
	if len(record) <= 1 {
		return lostRanges{}
	}
	worst := lostRanges{ranges: []storage.Range{storage.AllRange()}, needsOperator: true}
	body, err := records.Unseal(slices.Clone(record))
	if err != nil || len(body) < 2 {
		return worst
	}
	var parts [][]byte
	for rest := body[1:]; len(rest) > 0; {
		size, n := binary.Uvarint(rest)
		if n <= 0 || size > uint64(len(rest)-n) {
			return worst
		}
		parts = append(parts, rest[n:][:size])
		rest = rest[n:][size:]
	}
	seen, err := causal.DecodeVector(parts[0])
	if err != nil || len(parts)%2 == 0 {
		return worst
	}
	l := lostRanges{
		seen:          seen,
		needsOperator: body[0]&needsOperatorFlag != 0,
		hasSuspects:   body[0]&hasSuspectsFlag != 0,
	}
	for bounds := range slices.Chunk(parts[1:], 2) {
		l.ranges = append(l.ranges, storage.Range{Lower: bounds[0], Upper: bounds[1]})
	}
	return l
}

// DescribeKeys says which keys of a partition lie in the given ranges of the store, for the log. It
// returns "" if none do.
func DescribeKeys(id ring.PartitionID, ranges []storage.Range) string {
	var parts []string
	for _, r := range objectsOf(id).Intersect(ranges) {
		from := describeBound(r.Lower, "from ", "after ", "from the first key")
		to := describeBound(r.Upper, "before ", "up to ", "up to the last key")
		parts = append(parts, from+", "+to)
	}
	return strings.Join(parts, "; ")
}

// describeBound formats a range bound for the log. It returns:
//   - atKey and an object's name, if bound is that object's storage key;
//   - afterKey and an object's name, if bound directly follows that object's storage key;
//   - the last argument otherwise.
func describeBound(bound []byte, atKey, afterKey, neither string) string {
	for cut, word := range []string{atKey, afterKey} {
		if k, err := records.ParseDataKey(bound[:len(bound)-cut]); err == nil {
			return fmt.Sprintf("%stype %q bucket %q key %q", word, k.Type, k.Bucket, k.Key)
		}
	}
	return neither
}
