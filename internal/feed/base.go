package feed

import (
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// base has the actors of each partition of a feed, and their counters at some moment. Short positions refer to it. It says
// nothing about any reader, so all readers of a bucket type can share it. It never changes.
type base struct {
	baseID
	// expiry is when the cluster forgets the base, in Unix milliseconds.
	expiry int64
	// byPartition has first the actors that have written lately, so that the differences of a short position end early.
	byPartition [][]causal.Entry
}

// baseID names a base.
type baseID struct {
	// period names the base's key. It is the beginning of a period, in Unix seconds.
	period int64
	// sum is a hash of the base. After a base has expired, a member with a wrong clock may store another one for its period.
	sum uint64
}

// noBase is the base of a reader that needs none, or can't get one.
var noBase = new(base)

func (b *base) entries(p ring.PartitionID) []causal.Entry {
	if b == noBase {
		return nil
	}
	return b.byPartition[p]
}

// nextEntries returns what the next base has for a partition whose source has seen the vector present. An actor that the
// source lacks stays if the reader has it: an owner may die before the others have heard of its actor.
func (b *base) nextEntries(p ring.PartitionID, present causal.Vector, reader replica.Position) []causal.Entry {
	var idle []causal.Entry
	active := present.Clone()
	for _, e := range b.entries(p) {
		switch i := indexOfActor(active, e.Actor); {
		case i >= 0 && active[i] == e:
			idle, active = append(idle, e), slices.Delete(active, i, i+1)
		case i < 0 && reader.Told.Get(e.Actor) > 0:
			idle = append(idle, e)
		}
	}
	return append(active, idle...)
}

const baseVersion = 1

// encodeBase returns the version, the expiry, and for each partition the number of its entries, their actors and counters.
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

// decodeBase returns noBase for anything that encodeBase has not returned.
func decodeBase(period int64, encoded []byte, partitions int) *base {
	if len(encoded) == 0 || encoded[0] != baseVersion {
		return noBase
	}
	d, sum := decoder{rest: encoded[1:]}, sha256.Sum256(encoded)
	b := &base{baseID{period, binary.BigEndian.Uint64(sum[:])}, int64(d.number()), make([][]causal.Entry, partitions)}
	for p := range b.byPartition {
		entries := make([]causal.Entry, d.count(len(d.rest)))
		for i := range entries {
			if entries[i] = (causal.Entry{Actor: causal.Actor(d.number()), Counter: d.number()}); entries[i].Counter > math.MaxInt64 {
				d.fail()
			}
		}
		if b.byPartition[p] = entries; causal.Vector(slices.SortedFunc(slices.Values(entries), byActor)).Check() != nil {
			d.fail()
		}
	}
	if d.hasFailed || len(d.rest) > 0 {
		return noBase
	}
	return b
}
