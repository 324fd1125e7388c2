package versions

import (
	"time"

	"github.com/ringd/ringd/replica/causal"
)

// table is a hash table of the digests of one vnode's objects. It stores no keys, only a short hash
// of each, so several keys may share a slot. The slot then describes the key that was written or
// scanned last.
//
// Invariants:
//   - If the table is complete, the key of every record has a slot. Slots are never removed,
//     because another key may share them.
//   - A slot that is not of kind unknown describes the present record of one of its keys.
type table struct {
	partition uint32
	// shards grow one by one, so that no step has to move all slots.
	shards [shardCount]shard
	// next is the key at which the scan of the records goes on. It is nil if the table is complete.
	next []byte
	// deletions counts the records that were deleted. Each may have left a slot that no key needs.
	deletions int
}

const (
	shardBits  = 4
	shardCount = 1 << shardBits
	kindBits   = 2
	// hashBits is the number of bits of a key's hash that identify its slot. The high bits form
	// slotAddress.tag, and the low bits select the shard.
	hashBits = 32 - kindBits + shardBits

	slotBytes = 12
	// tableBytes is the size of a table without slots.
	tableBytes = 64 + 32*shardCount

	// pause is how long a vnode goes without a table after another table took its memory, or after its
	// records could not be read.
	pause = 10 * time.Minute
	// oversizedPause is how long a vnode goes without a table after its own table hit the memory limit.
	// It is longer than the ordinary pause above, so that smaller vnodes can build theirs.
	oversizedPause = time.Hour
)

// slotAddress identifies a key's slot in a table.
type slotAddress struct {
	shard int
	tag   uint32 // its lowest kindBits are 0
}

// slotKind says how much information a hash table slot holds about its record.
type slotKind uint32

const (
	free    slotKind = iota
	unknown          // the record may be missing or corrupt, or causal.Peek has no summary of it
	known            // the slot has the record's digest
	plain            // the slot has the record's digest, and causal.Summary.IsPlain is true
)

// hashSlot is one entry of a version table. It holds a tag and a kind (head), and a 64-bit fingerprint.
// The fingerprint is split in two, because a uint64 would pad the slot to 16 bytes.
type hashSlot struct{ head, low, high uint32 }

// newSlot returns the table slot that describes record. Its fingerprint is the object's digest XOR
// the key's full hash. A lookup of a colliding key therefore yields a random number, rather than
// the digest of the wrong object.
func newSlot(at slotAddress, hash uint64, record []byte) hashSlot {
	summary, ok := causal.Peek(record)
	if !ok {
		return hashSlot{head: at.tag | uint32(unknown)}
	}
	k, fingerprint := known, summary.Digest^hash
	if summary.IsPlain {
		k = plain
	}
	return hashSlot{at.tag | uint32(k), uint32(fingerprint), uint32(fingerprint >> 32)}
}

func (s hashSlot) kind() slotKind      { return slotKind(s.head % (1 << kindBits)) }
func (s hashSlot) tag() uint32         { return s.head - uint32(s.kind()) }
func (s hashSlot) fingerprint() uint64 { return uint64(s.high)<<32 | uint64(s.low) }

// shard is a hash table with linear probing. At most four fifths of its slots are used.
type shard struct {
	slots []hashSlot
	used  int
}

// probe returns the slot that holds tag, or else the free slot where tag would be inserted. s.slots
// must not be empty.
func (s *shard) probe(tag uint32) *hashSlot {
	i := int(uint64(tag) * uint64(len(s.slots)) >> 32)
	for s.slots[i].kind() != free && s.slots[i].tag() != tag {
		i++
		if i == len(s.slots) {
			i = 0
		}
	}
	return &s.slots[i]
}

// growth returns how many slots must be added to s before another key can be inserted.
func (s *shard) growth() int {
	if 5*(s.used+1) <= 4*len(s.slots) {
		return 0
	}
	return len(s.slots)/4 + 4
}

func (s *shard) grow(by int) {
	old := s.slots
	s.slots = make([]hashSlot, len(old)+by)
	for _, o := range old {
		if o.kind() != free {
			*s.probe(o.tag()) = o
		}
	}
}

// find returns the slot with the given address, or nil if there is none.
func (t *table) find(at slotAddress) *hashSlot {
	if s := &t.shards[at.shard]; s.used > 0 {
		if found := s.probe(at.tag); found.kind() != free {
			return found
		}
	}
	return nil
}

func (t *table) isComplete() bool { return t.next == nil }

// isWasteful reports whether a third of the slots may be left over from deleted records. At that
// point, rebuilding the table scans at most three records per deletion.
func (t *table) isWasteful() bool {
	used := 0
	for i := range t.shards {
		used += t.shards[i].used
	}
	return t.deletions > used/3+64
}

func (t *table) bytes() int {
	n := tableBytes
	for i := range t.shards {
		n += slotBytes * len(t.shards[i].slots)
	}
	return n
}
