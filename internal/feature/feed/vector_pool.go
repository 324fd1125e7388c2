package feed

import (
	"slices"
	"sync"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// differencesMax is how many entries of a version vector a reader keeps for itself. It exceeds the
// number of actors that write in a partition at one time.
const differencesMax = 8

// vectorPool has the long version vectors in the positions of a member's readers. Most of their
// entries belong to actors that have ended, and are the same for all readers. So readers share a
// vector, and each keeps only its differences. A vectorPool is safe for concurrent use.
type vectorPool struct {
	// limit counts the bytes of the shared vectors.
	limit *memory.Limit
	mu    struct {
		sync.Mutex
		// byPartition has the vectors that are in use, oldest first.
		byPartition map[ring.PartitionID][]*sharedVector
	}
}

// sharedVector is a vector in a vectorPool.
type sharedVector struct {
	entries causal.Vector // never changes
	payer   memory.Share
	users   int // guarded by the pool's lock
}

// packedVector is a version vector as a reader keeps it. The zero value is the empty vector.
type packedVector struct {
	// shared is nil if the vector has at most differencesMax entries.
	shared *sharedVector
	// differences replace the entries of shared. A counter of 0 removes one.
	differences []causal.Entry
}

func newVectorPool(limit *memory.Limit) *vectorPool {
	pool := &vectorPool{limit: limit}
	pool.mu.byPartition = make(map[ring.PartitionID][]*sharedVector)
	return pool
}

// pack returns the packed form of a vector of partition p. If the pool has no similar vector, v
// joins it at the payer's expense, and isNew is true. The caller has to release the result.
func (pool *vectorPool) pack(p ring.PartitionID, v causal.Vector, payer memory.Share) (_ packedVector, isNew bool) {
	if len(v) <= differencesMax {
		return packedVector{differences: v}, false
	}
	pool.mu.Lock()
	defer pool.mu.Unlock()
	// Readers prefer the newest vector, so that older ones fall out of use.
	for _, shared := range slices.Backward(pool.mu.byPartition[p]) {
		if differences, ok := differencesFrom(shared.entries, v); ok {
			shared.users++
			return packedVector{shared, differences}, false
		}
	}
	packed := packedVector{shared: &sharedVector{entries: v.Clone(), payer: payer, users: 1}}
	pool.mu.byPartition[p] = append(pool.mu.byPartition[p], packed.shared)
	payer.Add(packed.sharedBytes())
	return packed, true
}

// release ends the use of a result of pack.
func (pool *vectorPool) release(p ring.PartitionID, v packedVector) {
	if v.shared == nil {
		return
	}
	pool.mu.Lock()
	defer pool.mu.Unlock()
	v.shared.users--
	if v.shared.users > 0 {
		return
	}
	v.shared.payer.Release(v.sharedBytes())
	pool.mu.byPartition[p] = slices.DeleteFunc(pool.mu.byPartition[p], func(s *sharedVector) bool { return s == v.shared })
}

// differencesFrom returns the entries that turn shared into v, or false if they exceed differencesMax.
func differencesFrom(shared, v causal.Vector) (differences []causal.Entry, ok bool) {
	for len(shared)+len(v) > 0 && len(differences) <= differencesMax {
		switch {
		case len(v) == 0 || (len(shared) > 0 && shared[0].Actor < v[0].Actor):
			differences = append(differences, causal.Entry{Actor: shared[0].Actor})
			shared = shared[1:]
		case len(shared) == 0 || v[0].Actor < shared[0].Actor:
			differences = append(differences, v[0])
			v = v[1:]
		default:
			if v[0] != shared[0] {
				differences = append(differences, v[0])
			}
			shared = shared[1:]
			v = v[1:]
		}
	}
	return differences, len(differences) <= differencesMax
}

// unpack returns the vector that was packed. The caller must not change it.
func (v packedVector) unpack() causal.Vector {
	if v.shared == nil {
		return v.differences
	}
	rest := v.shared.entries
	if len(v.differences) == 0 {
		return rest
	}
	out := make(causal.Vector, 0, len(rest)+len(v.differences))
	for _, e := range v.differences {
		i, isReplaced := slices.BinarySearchFunc(rest, e, byActor)
		out = append(out, rest[:i]...)
		rest = rest[i:]
		if isReplaced {
			rest = rest[1:]
		}
		if e.Counter > 0 {
			out = append(out, e)
		}
	}
	return append(out, rest...)
}

// sharedBytes returns the size of the shared vector that v uses.
func (v packedVector) sharedBytes() int64 {
	if v.shared == nil {
		return 0
	}
	return int64(cap(v.shared.entries)) * entryBytes
}

// entryBytes is the memory that one entry of a version vector takes.
const entryBytes = 16
