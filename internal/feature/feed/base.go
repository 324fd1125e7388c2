package feed

import (
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// positionBase is an immutable snapshot of the version vectors of all partitions of a feed. To keep
// a reader's feed position short, it is encoded as a difference from such a base. A base depends on
// no reader, so all readers of a bucket type can share it.
type positionBase struct {
	baseID
	// expiry is when the stored copy of this positionBase expires, in Unix milliseconds.
	expiry int64
	// byPartition holds the version vector of each partition, with recently active actors first. A
	// reader's position is encoded as deltas from these counters. With idle actors last, the deltas
	// end in zeros, which need not be encoded.
	byPartition [][]causal.Entry
}

// baseID identifies a positionBase.
type baseID struct {
	// period is the start of the time interval that the positionBase was stored for, in Unix seconds.
	// It is part of the storage key.
	period int64
	// sum is a hash of the encoded positionBase. The period alone is not unique: after a base has
	// expired, a member with a wrong clock may store another one for the same period.
	sum uint64
}

// noBase is the empty positionBase. It is used if a reader's position is short enough without a
// base, or if no base is available.
var noBase = new(positionBase)

func (b *positionBase) entries(p ring.PartitionID) []causal.Entry {
	if b == noBase {
		return nil
	}
	return b.byPartition[p]
}

// nextEntries returns the version vector of partition p for the snapshot that replaces b. It
// consists of:
//   - the entries of present, the current vector of the owner that is being read;
//   - the entries of b that this owner lacks, if the reader's position has their actors. Such an
//     actor may belong to an owner that died before the others learned of it.
func (b *positionBase) nextEntries(p ring.PartitionID, present causal.Vector, reader replica.Position) []causal.Entry {
	var idle []causal.Entry
	active := present.Clone()
	for _, e := range b.entries(p) {
		switch i := indexOfActor(active, e.Actor); {
		case i >= 0 && active[i] == e:
			idle = append(idle, e)
			active = slices.Delete(active, i, i+1)
		case i < 0 && reader.Told.Get(e.Actor) > 0:
			idle = append(idle, e)
		}
	}
	return append(active, idle...)
}

const baseVersion = 1

// encodeBase encodes a positionBase: the format version, the expiry, and for each partition the
// number of entries followed by their actors and counters.
func encodeBase(expiry int64, byPartition [][]causal.Entry) []byte {
	out := binary.AppendUvarint([]byte{baseVersion}, uint64(expiry))
	for _, entries := range byPartition {
		out = binary.AppendUvarint(out, uint64(len(entries)))
		for _, e := range entries {
			out = binary.AppendUvarint(binary.AppendUvarint(out, uint64(e.Actor)), e.Counter)
		}
	}
	return out
}

// decodeBase is the inverse of encodeBase. It returns noBase for malformed input.
func decodeBase(period int64, encoded []byte, partitions int) *positionBase {
	if len(encoded) == 0 || encoded[0] != baseVersion {
		return noBase
	}
	d := decoder{rest: encoded[1:]}
	sum := sha256.Sum256(encoded)
	b := &positionBase{
		baseID{period, binary.BigEndian.Uint64(sum[:])},
		int64(d.number()),
		make([][]causal.Entry, partitions),
	}
	for p := range b.byPartition {
		entries := make([]causal.Entry, d.count(len(d.rest)))
		for i := range entries {
			entries[i] = causal.Entry{Actor: causal.Actor(d.number()), Counter: d.number()}
			if entries[i].Counter > math.MaxInt64 {
				d.fail()
			}
		}
		b.byPartition[p] = entries
		sorted := causal.Vector(slices.SortedFunc(slices.Values(entries), byActor))
		if sorted.Check() != nil {
			d.fail()
		}
	}
	if d.hasFailed || len(d.rest) > 0 {
		return noBase
	}
	return b
}
