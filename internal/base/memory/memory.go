// Package memory divides the memory of a member among its parts.
package memory

import (
	"fmt"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/ringd/ringd/internal/base/bytesize"
)

const (
	// Min is the least memory that a member can work with.
	Min = 512 << 20
	// baseBytes is the part that no cache gets. A member that is overloaded with values of 1 MiB needs that much for
	// its program, for reads under way and for its queues to other members.
	baseBytes = 320 << 20
	// programBytes is what the program's code and the C library take, outside the Go heap.
	programBytes = 48 << 20
	// allocatorBytes is what the C allocator keeps of large blocks that were freed.
	allocatorBytes = 64 << 20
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
	// Writes bounds the values of clients' writes that are under way. Each is in memory up to three times.
	Writes int64
	// HTTP bounds the large bodies of HTTP requests that are on their way, and separately the large answers.
	HTTP int64
	// Redis bounds the requests and replies of Redis' clients that are on their way.
	Redis int64
	// Topics bounds the messages that wait, and the patterns of all members' subscribers.
	Topics int64
	// RedisKeys bounds the keys on which Redis' commands are being executed as their owner, and separately those of transactions.
	RedisKeys int64
	// Peers bounds the messages that wait to be sent to other members, all together.
	Peers int64
	// Heap is the limit for Go's garbage collector, as GOMEMLIMIT would set it.
	Heap int64
}

// Divide returns the budget for total bytes, which must be at least Min.
func Divide(total int64) Budget {
	b := Budget{
		Total: total, Heap: total - programBytes,
		// Larger memtables gain nothing, and prolong the start after a crash.
		Memtable: min(total/32, 64<<20),
		// No disk needs more writes under way to stay busy.
		Writes: min(total/32, 256<<20),
		// A slow client holds its bytes for longer than a disk does.
		HTTP: min(total/16, 512<<20), Redis: min(total/16, 512<<20),
		// A subscriber that is further behind is better told of a gap.
		Topics: min(total/16, 1<<30),
		// The least has room for the largest transaction.
		RedisKeys: min(total/16, 512<<20),
		// The least is a part of baseBytes.
		Peers: min(max(total/16, 128<<20), 1<<30),
	}
	// One memtable takes writes, one is being flushed, and Pebble keeps one for the next use.
	memtables := 3 * b.Memtable
	// A hit in the cache of records is far cheaper than one in the block cache, so records get most. Three eighths
	// stay free for requests under way and for garbage.
	eighth := (total - baseBytes - memtables) / 8
	b.Store, b.Records = memtables+eighth, 4*eighth
	if storeIsOffHeap {
		b.Heap -= b.Store + b.Store/4 + allocatorBytes // the quarter is lost between small blocks
	}
	return b
}

// Machine is the memory that this process could use. A field is 0 if it is unknown, or if there is no limit.
type Machine struct{ Physical, Cgroup int64 }

// OfMachine returns the memory of this machine.
func OfMachine() Machine {
	var m Machine
	if n, err := memlimit.FromSystem(); err == nil {
		m.Physical = int64(n)
	}
	if n, err := memlimit.FromCgroup(); err == nil {
		m.Cgroup = int64(n)
	}
	return m
}

// Default returns the memory of a member whose operator has named none. It is a quarter of the machine's memory, or
// half of the cgroup's limit if that is less, but at least Min. The operating system needs the rest to cache the store's files.
func (m Machine) Default() int64 {
	total := int64(1 << 30)
	if m.Physical > 0 {
		total = m.Physical / 4
	}
	if m.Cgroup > 0 {
		total = min(total, m.Cgroup/2)
	}
	return max(total>>20<<20, Min)
}

// Check returns an error if a member on m can't have total bytes.
func (m Machine) Check(total int64) error {
	switch {
	case total < Min:
		return fmt.Errorf("use at least %s", bytesize.Format(Min))
	case total == Min:
		return nil // A member with little data fits into a smaller machine.
	case m.Cgroup > 0 && total > m.Cgroup:
		return fmt.Errorf("the cgroup of this process allows only %d MiB", m.Cgroup>>20)
	case m.Physical > 0 && total > m.Physical:
		return fmt.Errorf("this machine has only %d MiB", m.Physical>>20)
	}
	return nil
}
