package listing

import (
	"context"
	"encoding/binary"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// estimateKeysMin is the minimum number of keys that an estimate samples. It gives a standard error
// of 1%.
const estimateKeysMin = 10_000

// keyCounter counts the keys in a range. It takes one partition at a time, which reads the disk in
// order. If the first partition shows that the keys are few, it counts all the others at once.
//
// Its cursor consists of the key and byte totals (eight bytes each), followed by a listing cursor.
type keyCounter struct {
	*rangeScan
	at          cursor // current position; at.partition is an index into rangeScan.partitions
	keys, bytes uint64
	withBytes   bool
}

// CountKeys counts or estimates the keys with a prefix. If time runs out, it returns a cursor.
func (s *Service) CountKeys(ctx context.Context, r *ringdv1.CountKeysRequest) (*ringdv1.CountKeysResponse, error) {
	scan, err := s.newRangeScan(ctx, r, ordered.Query{Keys: replica.PrefixRange(string(r.Prefix))})
	if err != nil {
		return nil, err
	}
	t := &scan.query.Type
	n := keyCounter{
		rangeScan: scan,
		withBytes: t.Data.Kind == crdt.None && checks.May(ctx, account.Read, t.Name, scan.query.Bucket),
	}
	if err := n.resume(r.Cursor); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, scan.options.Timeout)
	defer cancel()
	for {
		isWhole, err := n.advance(ctx)
		switch isEnough := r.Estimate && t.Separator == "" && n.keys >= estimateKeysMin; {
		case err != nil:
			return nil, err
		case isWhole && (isEnough || int(n.at.partition) == len(scan.partitions)):
			out := &ringdv1.CountKeysResponse{Total: n.total()}
			if n.keys == 0 {
				out.Notes = scan.notes(ctx)
			}
			return out, nil
		case scan.isOverdue():
			sums := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, n.keys), n.bytes)
			return &ringdv1.CountKeysResponse{Cursor: n.at.append(sums)}, nil
		}
	}
}

// resume restores the count from a cursor, which may be empty.
func (n *keyCounter) resume(encoded []byte) (err error) {
	const sums = 16
	if len(encoded) > sums {
		n.keys = binary.BigEndian.Uint64(encoded)
		n.bytes = binary.BigEndian.Uint64(encoded[8:])
		encoded = encoded[sums:]
	}
	operation := "count"
	if n.withBytes { // a count that began without byte totals must not resume with them, or vice versa
		operation = "count with bytes"
	}
	n.at, err = n.cursor(operation, encoded)
	return err
}

// advance continues the count until the end of a partition, or until the time for this page is up.
// It reports whether it has reached such an end.
func (n *keyCounter) advance(ctx context.Context) (isWhole bool, _ error) {
	rest := n.partitions[n.at.partition:]
	areFew := n.keys*uint64(len(n.partitions)) < estimateKeysMin
	if n.at.partition == 1 && n.at.after == "" && areFew {
		// Count with a copy, because a cursor can't describe a position in several partitions.
		atOnce := *n
		if isWhole, err := atOnce.count(ctx, rest); isWhole || err != nil {
			*n = atOnce
			return isWhole, err
		}
	}
	return n.count(ctx, rest[:1])
}

// count is like advance, for the given partitions together.
func (n *keyCounter) count(ctx context.Context, partitions []ring.PartitionID) (isWhole bool, _ error) {
	for l := ordered.NewListing(n.query, partitions, n.at.after); ; {
		found, err := n.step(ctx, l, checks.PageEntriesMax, checks.PageBytes)
		if err != nil {
			return false, err
		}
		n.keys += uint64(len(found))
		for i := 0; i < len(found) && n.withBytes; i++ {
			n.bytes += uint64(replica.SizeOf(found[i].Object).Bytes)
		}
		if l.IsDone() {
			n.at.partition += ring.PartitionID(len(partitions))
			n.at.after = ""
			return true, nil
		}
		if n.isOverdue() {
			n.at.after = l.Position()
			return false, nil
		}
	}
}

// total returns the key and byte counts, extrapolated from the counted partitions to all
// partitions.
func (n *keyCounter) total() *ringdv1.CountKeysResponse_Total {
	counted, all := uint64(n.at.partition), uint64(len(n.partitions))
	total := &ringdv1.CountKeysResponse_Total{Keys: n.keys * all / counted, Estimated: counted < all}
	if n.withBytes {
		total.ValueBytes = new(n.bytes * all / counted)
	}
	return total
}
