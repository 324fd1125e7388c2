package replica

import (
	"slices"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Cell is the unit of replication between two sites: the keys of a bucket type for which
// BucketType.Hash modulo Count equals Index. Count is the larger of the two sites' partition
// counts, so a cell lies within a single partition at each site.
type Cell struct {
	Type         string
	Index, Count int
}

// IsValid reports whether c.Count is a valid number of partitions and c.Index is in range.
func (c Cell) IsValid() bool { return isDivision(c.Count) && c.Index >= 0 && c.Index < c.Count }

// isDivision reports whether n is a valid number of partitions: a power of two up to
// ring.PartitionsMax.
func isDivision(n int) bool { return n > 0 && n <= ring.PartitionsMax && n&(n-1) == 0 }

// Has reports whether a key with the given hash is in the cell.
func (c Cell) Has(hash int) bool { return hash%c.Count == c.Index }

// Partition returns the partition that has the cell's keys at a site with the ring r.
func (c Cell) Partition(r *ring.Ring) ring.PartitionID {
	return ring.PartitionID(c.Index % r.Partitions())
}

// CellVectors holds version vectors for the keys of one partition or [Cell]. The keys are split by
// hash into equal subsets, called shares, and each vector is valid only for its own share. If there
// are Q partitions or cells, the vector for a key with hash h is v[h/Q%len(v)].
//
// The length is a power of two, or 0 if nothing is covered. No method changes its receiver.
type CellVectors []causal.Vector

// FitsInto reports whether v has a valid length for one of count cells (subsets of the keys):
// either v is empty, or len(v)*count is a valid number of partitions.
func (v CellVectors) FitsInto(count int) bool { return len(v) == 0 || isDivision(len(v)*count) }

// At returns the version vector for the given share (subset of the keys), or nil if v is empty. The
// index is taken modulo len(v).
func (v CellVectors) At(share int) causal.Vector {
	if len(v) == 0 {
		return nil
	}
	return v[share%len(v)]
}

// Part splits the keys that v describes into the given number of parts, and returns the vectors for
// the part with the given index.
func (v CellVectors) Part(index, parts int) CellVectors {
	out := make(CellVectors, max(1, len(v)/parts))
	for i := range out {
		out[i] = v.At(index + i*parts)
	}
	return out
}

// JoinPart returns a copy of v in which the given vectors are joined into v.Part(index, parts). The
// vectors for all other keys are unchanged.
func (v CellVectors) JoinPart(index, parts int, part CellVectors) CellVectors {
	out := make(CellVectors, max(len(v), parts*len(part)))
	for i := range out {
		out[i] = v.At(i)
		if i%parts == index {
			out[i] = out[i].Join(part.At(i / parts))
		}
	}
	return out
}

// Join returns the vectors that cover, for each key, what v or other covers.
func (v CellVectors) Join(other CellVectors) CellVectors { return v.JoinPart(0, 1, other) }

// Dominates reports whether v covers, for each key, everything that other covers.
func (v CellVectors) Dominates(other CellVectors) bool {
	for i := range max(len(v), len(other)) {
		if !v.At(i).Dominates(other.At(i)) {
			return false
		}
	}
	return true
}

// Common returns the pointwise minimum of the vectors in v, which is valid for all keys.
func (v CellVectors) Common() causal.Vector {
	common := v.At(0)
	for i := 1; i < len(v); i++ {
		common = common.Meet(v[i])
	}
	return common
}

// Imported records which writes of one shared type a vnode has received from other sites.
type Imported struct {
	Type  string
	Class int // the bucket type's replication class at this site
	// Writes holds a version vector for each subset of the keys. The vnode has merged every write that
	// is covered by the vector for its key.
	Writes CellVectors
	// Compared records when the last full comparison of keys with each other site ended. It uses
	// version vectors as maps: the actor stands for a site, and the counter is a Unix time in
	// seconds. Package internal/feature/site/pass adds entries of its own, such as the number of differing
	// keys.
	Compared CellVectors
}

// Imports has at most one Imported for each bucket type. No method changes its receiver.
type Imports []Imported

// Of returns the entry for the given bucket type, or the zero value if there is none.
func (all Imports) Of(bucketType string) Imported {
	for i := range all {
		if all[i].Type == bucketType {
			return all[i]
		}
	}
	return Imported{}
}

// Without returns the entries for which drops returns false.
func (all Imports) Without(drops func(Imported) bool) Imports {
	return slices.DeleteFunc(slices.Clone(all), drops)
}

// Join returns the result of merging the given entry into the list, and reports whether it differs
// from the receiver.
func (all Imports) Join(more Imported) (_ Imports, isChanged bool) {
	have := all.Of(more.Type)
	if have.Writes.Dominates(more.Writes) && have.Compared.Dominates(more.Compared) {
		return all, false
	}
	more.Writes = have.Writes.Join(more.Writes)
	more.Compared = have.Compared.Join(more.Compared)
	return append(all.Without(func(in Imported) bool { return in.Type == more.Type }), more), true
}

// ImportsAt returns the entries for the bucket types that are stored in the given replica slot.
func (c Classes) ImportsAt(slot int, all Imports) Imports {
	return all.Without(func(in Imported) bool { return !c.Holds(slot, in.Class) })
}
