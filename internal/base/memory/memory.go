package memory

import (
	"fmt"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/ringd/ringd/internal/base/bytesize"
)

const (
	// Min is the least memory that a member can work with.
	Min = 512 << 20
	// baseBytes is the memory that is set aside before the caches are sized. A member that is
	// overloaded with values of 1 MiB needs that much for its program, for reads in flight and for
	// its queues to other members.
	baseBytes = 320 << 20
	// programBytes is the memory used by the program's code and the C library, outside the Go heap.
	programBytes = 48 << 20
	// allocatorBytes is the memory that the C allocator retains after large blocks are freed.
	allocatorBytes = 64 << 20
	// memtableLossInBase is how much of the C allocator's loss on memtables baseBytes covers.
	memtableLossInBase = 48 << 20
	// LargeReadBytes limits the total size of the large keys that a member reads at the same time.
	// It is a part of baseBytes.
	LargeReadBytes = 32 << 20
	// memtableBytesMax limits Budget.Memtable. With larger memtables, compactions write less. But the
	// start after a crash takes longer, and a flush has to fit into the disk's reserve.
	memtableBytesMax = 256 << 20
	// writeCopies is how many times the value of a write in flight may be in memory.
	writeCopies = 3
	// poolBytesMin is the minimum of Budget.Pool. It ensures that each memory limit that shares the
	// pool is guaranteed room for more than one pub/sub message.
	poolBytesMin = 36 << 20
)

// Budget says how many bytes each part of a member may use.
type Budget struct {
	// Total is the memory of the whole process.
	Total int64
	// Store is for the store's block cache and its memtables together.
	Store int64
	// Memtable is the size of one memtable.
	Memtable int64
	// Records is for the vnodes' cache of records.
	Records int64
	// Pool is for data in flight. All memory limits (see [Kind]) share it, except the limit for writes.
	Pool int64
	// Peers limits the total size of the messages queued for other members.
	Peers int64
	// Heap is the limit for Go's garbage collector, as GOMEMLIMIT would set it.
	Heap int64
}

// Divide returns the budget for total bytes, which must be at least Min.
func Divide(total int64) Budget {
	b := Budget{
		Total: total, Heap: total - programBytes,
		Memtable: min(total/32, memtableBytesMax),
		// The minimum of 128 MiB is already counted in baseBytes.
		Peers: min(max(total/16, 128<<20), 1<<30),
	}
	// One memtable takes writes, one is being flushed, and Pebble keeps one for the next use.
	memtables := 3 * b.Memtable
	rest := total - baseBytes - memtables
	blocks := rest / 8
	b.Store = memtables + blocks
	b.Pool = max(rest/6, poolBytesMin)
	// A hit in the cache of records is far cheaper than one in the block cache, so records get half.
	// They get less on a member with little memory, because data in flight takes priority.
	b.Records = min(rest/2, rest-withLoss(blocks)-writeCopies*Writes.most(total)-b.Pool)
	if storeIsOffHeap {
		b.Heap -= withLoss(b.Store) + allocatorBytes
		b.Records -= max(withLoss(memtables)-memtables-memtableLossInBase, 0)
	}
	return b
}

// ForBlocks returns how many bytes the block cache may borrow, given the spare bytes of the record
// cache (Budget.Records). It holds back a tenth, because Go's allocator rounds block sizes up.
//
// With cgo, the block cache gets nothing: the C allocator might keep the memory when the records need it back.
func ForBlocks(spare int64) int64 {
	if storeIsOffHeap {
		return 0
	}
	return spare - spare/10
}

// withLoss adds 25% for the C allocator's fragmentation.
func withLoss(bytes int64) int64 { return bytes + bytes/4 }

// HostCapacity is the memory that this process could use. A field is 0 if it is unknown, or if there is no limit.
type HostCapacity struct{ Physical, Cgroup int64 }

// OfMachine returns the memory of this machine.
func OfMachine() HostCapacity {
	var m HostCapacity
	if n, err := memlimit.FromSystem(); err == nil {
		m.Physical = int64(n)
	}
	if n, err := memlimit.FromCgroup(); err == nil {
		m.Cgroup = int64(n)
	}
	return m
}

// Default returns the default for a member's total memory. It is a quarter of the
// machine's memory, or half of the cgroup's limit if that is less, but at least Min. The operating
// system needs the rest to cache the store's files.
func (m HostCapacity) Default() int64 {
	total := int64(1 << 30)
	if m.Physical > 0 {
		total = m.Physical / 4
	}
	if m.Cgroup > 0 {
		total = min(total, m.Cgroup/2)
	}
	return max(total>>20<<20, Min)
}

// Check returns an error if total, a member's memory in bytes, is below Min or more than the host
// allows.
func (m HostCapacity) Check(total int64) error {
	switch {
	case total < Min:
		return fmt.Errorf("use at least %s", bytesize.Format(Min))
	case total == Min:
		return nil // always allow Min: a member with little data uses less than that
	case m.Cgroup > 0 && total > m.Cgroup:
		return fmt.Errorf("the cgroup of this process allows only %d MiB", m.Cgroup>>20)
	case m.Physical > 0 && total > m.Physical:
		return fmt.Errorf("this machine has only %d MiB", m.Physical>>20)
	}
	return nil
}
