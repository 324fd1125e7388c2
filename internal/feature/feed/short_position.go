package feed

import (
	"bytes"
	"cmp"
	"compress/flate"
	"encoding/binary"
	"io"
	"math"
	"slices"
	"sync"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// A short position encodes a reader's positions in all partitions, as differences from the counters
// of a stored snapshot, the base (see positionBase). If the exact positions don't fit, it rounds
// them down, so the reader may get changes twice but misses none.
//
// The header has shortVersion (1 byte), the baseID, the shift (how many bits are rounded off), and
// the lowest Position.At and Position.Until. Four deflated columns follow:
//   - extras: a count, and that many partitions, each with the data that is not delta-encoded: the
//     actors that the base lacks, Position.Last, and the cursor of an unfinished scan.
//   - owners: for each partition, 1 + the index of Position.Owner among its owners, or 0.
//   - lengths: for each version vector, 1 + the number of its differences, or 0 if it is empty. A
//     partition has the vector Position.Told, and also Pass.Goal during a scan.
//   - differences: each counter minus the base's, in the base's order, divided by 2^shift and
//     rounded down. A vector's trailing zeros are left out.

const (
	// shortVersion is the first byte of a short position. A single partition's position, as encoded by
	// replica.AppendPosition, begins with a different byte.
	shortVersion = 0x81
	// shortBytesMax bounds a short position, so that its text has at most 4,000 characters. By
	// default, nginx accepts 8 KB in a header.
	shortBytesMax = 2950
	// passBytesMax is the space in a short position for the cursors of unfinished multi-page reads. It
	// fits one cursor whose key has the default maximum length, key_bytes_max.
	passBytesMax = 1500
	// actorsMax limits how many actors that are missing from the snapshot (positionBase) an encoded
	// position may spell out in full. When shorten drops n bits of each counter to save space, the
	// limit is actorsMax>>n.
	actorsMax = 192
)

// shifts lists how many low bits to drop from each counter delta. They are tried in order until the
// short position fits.
var shifts = []uint{0, 1, 2, 3, 4, 6, 8, 12, 16, 24}

// IsShort reports whether a token is a short position, which covers all partitions, as opposed to
// the position in a single partition.
func IsShort(token []byte) bool { return len(token) > 0 && token[0] == shortVersion }

// shortPosition is an encoded short position, with measures of the precision that it has lost.
type shortPosition struct {
	encoded []byte // nil if the position exceeds shortBytesMax
	base    *positionBase
	// outlivesBase is true if the snapshot in s.base expires before the feed position does, or if the
	// position needs a snapshot and has none.
	outlivesBase bool
	// actorsLost counts the actors that were dropped because the positionBase lacks them and there was
	// no room to spell them out.
	actorsLost int
	shift      uint
}

// loss returns measures of the precision that s has lost, most serious first, for lexicographic
// comparison. All are 0 if the position is exact.
func (s shortPosition) loss() []int {
	one := map[bool]int{true: 1}
	return []int{one[s.encoded == nil], one[s.outlivesBase], s.actorsLost, int(s.shift)}
}

// shorten encodes the given per-partition positions relative to b, as precisely as shortBytesMax
// allows.
func shorten(at []replica.Position, b *positionBase, r *ring.Ring) (s shortPosition) {
	for _, shift := range shifts {
		e := shortEncoder{
			shortPosition: shortPosition{base: b, shift: shift},
			passBytesLeft: passBytesMax,
			actorsLeft:    actorsMax >> shift,
		}
		for p, position := range at {
			e.add(ring.PartitionID(p), position, r.Owners(ring.PartitionID(p)))
		}
		if s = e.finish(); len(s.encoded) <= shortBytesMax {
			return s
		}
	}
	s.encoded = nil
	return s
}

type shortEncoder struct {
	shortPosition
	passBytesLeft, actorsLeft int
	// oldest holds the minimum Position.At and Position.Until over all partitions.
	oldest                               replica.Position
	extrasCount                          uint64
	extras, owners, lengths, differences []byte
}

func (e *shortEncoder) add(p ring.PartitionID, at replica.Position, owners []ring.MemberID) {
	e.oldest = older(e.oldest, at)
	e.owners = binary.AppendUvarint(e.owners, uint64(slices.Index(owners, at.Owner)+1))
	extra := replica.Position{Told: e.addVector(p, at.Told)}
	const numbersBytes = 16 // the approximate encoded size of a dot, or of a scan cursor's integers
	if size := numbersBytes + len(at.Pass.Bucket) + len(at.Pass.Key); at.Pass.Scans && size <= e.passBytesLeft {
		e.passBytesLeft -= size
		extra.Pass = at.Pass
		extra.Pass.Goal = e.addVector(p, at.Pass.Goal)
	}
	if at.Last != (causal.Dot{}) && numbersBytes <= e.passBytesLeft {
		// Position.Last lets the reader resume in the middle of the owner's change log.
		e.passBytesLeft -= numbersBytes
		extra.Last = at.Last
	}
	if len(extra.Told) > 0 || extra.Pass.Scans || extra.Last != (causal.Dot{}) {
		e.extras = appendPosition(e.extras, p, extra)
		e.extrasCount++
	}
}

// addVector encodes v as deltas from the positionBase's vector for partition p. It returns the
// entries whose actors the base lacks, up to e.actorsLeft of them.
func (e *shortEncoder) addVector(p ring.PartitionID, v causal.Vector) (others causal.Vector) {
	if len(v) == 0 {
		e.lengths = append(e.lengths, 0)
		return nil
	}
	known := e.base.entries(p)
	found := 0
	length := 0
	end := len(e.differences)
	for i, k := range known {
		difference := -int64(k.Counter)
		if j, ok := slices.BinarySearchFunc(v, k, byActor); ok {
			difference += int64(v[j].Counter)
			found++
		}
		e.differences = binary.AppendVarint(e.differences, difference>>e.shift)
		if difference>>e.shift != 0 {
			length, end = i+1, len(e.differences)
		}
	}
	e.lengths = binary.AppendUvarint(e.lengths, uint64(length+1))
	e.differences = e.differences[:end]
	if found == len(v) {
		return nil
	}
	others = slices.DeleteFunc(v.Clone(), func(entry causal.Entry) bool {
		return indexOfActor(known, entry.Actor) >= 0
	})
	kept := min(len(others), e.actorsLeft)
	e.actorsLeft -= kept
	e.actorsLost += len(others) - kept
	return others[:kept]
}

func byActor(a, b causal.Entry) int { return cmp.Compare(a.Actor, b.Actor) }

func indexOfActor(entries []causal.Entry, a causal.Actor) int {
	return slices.IndexFunc(entries, func(e causal.Entry) bool { return e.Actor == a })
}

// compressors pools flate writers, because each allocates about a megabyte.
var compressors = sync.Pool{New: func() any {
	w, _ := flate.NewWriter(nil, flate.BestSpeed) // fails only for an invalid level
	return w
}}

func (e *shortEncoder) finish() shortPosition {
	head := []byte{shortVersion}
	for _, n := range [...]uint64{
		uint64(e.base.period), e.base.sum, uint64(e.shift), uint64(e.oldest.At), uint64(e.oldest.Until),
	} {
		head = binary.AppendUvarint(head, n)
	}
	out := bytes.NewBuffer(head)
	w := compressors.Get().(*flate.Writer)
	defer compressors.Put(w)
	w.Reset(out)
	for _, column := range [...][]byte{
		append(binary.AppendUvarint(nil, e.extrasCount), e.extras...), e.owners, e.lengths, e.differences,
	} {
		_, _ = w.Write(column) // a bytes.Buffer returns no errors
		_ = w.Flush()          // so that each column gets its own Huffman codes
	}
	_ = w.Close()
	e.encoded = out.Bytes()
	e.outlivesBase = e.base.expiry < e.oldest.Until && (e.base != noBase || e.actorsLost > 0)
	return e.shortPosition
}

var errInvalidShortPosition = replica.ReasonPositionRefused.Errorf("the position is damaged: read from the start again")

// expand is the inverse of shorten, except for the lost precision. It uses the function find to fetch the positionBase.
func expand(encoded []byte, r *ring.Ring, find func(baseID) (*positionBase, error)) ([]replica.Position, error) {
	if !IsShort(encoded) || len(encoded) > shortBytesMax { // this also bounds the inflated size
		return nil, errInvalidShortPosition
	}
	head := decoder{rest: encoded[1:]}
	id := baseID{period: int64(head.number()), sum: head.number()}
	shift := head.count(63)
	oldest := replica.Position{At: int64(head.number()), Until: int64(head.number())}
	columns, err := io.ReadAll(flate.NewReader(bytes.NewReader(head.rest)))
	if _, invalid := replica.DecodePosition(replica.AppendPosition(nil, oldest)); err != nil || invalid != nil {
		return nil, errInvalidShortPosition
	}
	b, err := find(id)
	if err != nil {
		return nil, err
	}
	d, at := decoder{rest: columns}, make([]replica.Position, r.Partitions())
	for range d.count(len(at)) {
		p, extra := d.position(len(at))
		at[p] = extra
	}
	for p := range at {
		// Give every position an expiry, even one at the start of the feed. The reader may already have
		// some of the partition's keys, and the feed keeps their deletions only for a limited time.
		at[p].At, at[p].Until = oldest.At, oldest.Until
		if owners, i := r.Owners(ring.PartitionID(p)), d.count(math.MaxInt32); 0 < i && i <= len(owners) {
			at[p].Owner = owners[i-1] // may be another member after a ring change; any owner will do
		}
	}
	type listed struct {
		vector *causal.Vector
		known  []causal.Entry
		length int
	}
	var vectors []listed
	for p := range at {
		known := b.entries(ring.PartitionID(p))
		vectors = append(vectors, listed{&at[p].Told, known, d.count(len(d.rest))})
		if at[p].Pass.Scans {
			vectors = append(vectors, listed{&at[p].Pass.Goal, known, d.count(len(d.rest))})
		}
	}
	for _, l := range vectors {
		if l.length > 0 && !d.hasFailed {
			*l.vector = l.vector.Join(d.vector(l.known, l.length-1, shift))
		}
	}
	if d.hasFailed || len(d.rest) > 0 {
		return nil, errInvalidShortPosition
	}
	return at, nil
}

// vector reads the given number of deltas, and returns the result of adding them to the given
// entries of a positionBase. Surplus deltas are ignored.
func (d *decoder) vector(known []causal.Entry, differences, shift int) causal.Vector {
	v := causal.Vector(slices.Clone(known))
	for i := range differences {
		if difference := d.signed() << shift; i < len(v) {
			v[i].Counter = uint64(max(int64(v[i].Counter)+difference, 0))
		}
	}
	slices.SortFunc(v, byActor)
	return slices.DeleteFunc(v, func(e causal.Entry) bool { return e.Counter == 0 })
}
