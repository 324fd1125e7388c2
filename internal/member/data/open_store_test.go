package data

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/testing/nodetest"
	"github.com/ringd/ringd/ring"
)

func TestMemtableSizesAreStaggered(t *testing.T) {
	const budget = 64 << 20
	least, most := uint64(budget), uint64(0)
	for i := range byte(20) {
		size := staggered(budget, ring.MemberID{i})
		least, most = min(least, size), max(most, size)
	}
	if least < budget/8*7 || most > budget || most-least < budget/16 {
		t.Errorf("memtables have %d to %d bytes", least, most)
	}
}

func TestMemtablesGrowWithTheMemoryIfTheDiskHasRoom(t *testing.T) {
	const mib, gib = 1 << 20, 1 << 30
	for _, c := range []struct{ memory, disk, reserve, wantMemtable, wantFree int64 }{
		{512 * mib, 1000 * gib, 512 * mib, 16 * mib, 128 * mib},
		{2 * gib, 1000 * gib, 512 * mib, 64 * mib, 128 * mib},
		{8 * gib, 1000 * gib, 512 * mib, 256 * mib, 320 * mib},
		{64 * gib, 1000 * gib, 512 * mib, 256 * mib, 320 * mib},
		{8 * gib, 1000 * gib, 20 * mib, 256 * mib, 20 * mib},
		{8 * gib, 32 * gib, 512 * mib, 128 * mib, 192 * mib},
		{8 * gib, gib, 512 * mib, 64 * mib, 128 * mib},
	} {
		memtable := int64(memtableBytes(uint64(memory.Divide(c.memory).Memtable), uint64(c.disk)))
		if free := compactionReserve(c.reserve, memtable); memtable != c.wantMemtable || free != c.wantFree {
			t.Errorf("%+v: a memtable has %d MiB, and compactions leave %d MiB", c, memtable/mib, free/mib)
		}
	}
}

func TestTheDiskLimitsTheMemtablesOfAStore(t *testing.T) {
	dir, err := datadir.Open(t.TempDir(), "")
	must(t, err)
	defer dir.Close()
	node, _ := nodetest.Idle(t, ring.MemberID{2}, ring.MemberID{3})
	const unlimited = 1 << 50
	budget := memory.Budget{Total: 256 << 20, Store: 32 << 20, Memtable: unlimited}
	disk, err := vfs.Default.GetDiskUsage(dir.Path(""))
	must(t, err)
	if disk.TotalBytes/diskPerMemtable > 1<<30 {
		t.Skip("this disk allows larger memtables than the store does")
	}
	store, err := openEngine(t.Context(), Config{Dir: dir, Node: node, Memory: budget, FilesMax: 100, Logger: discard})
	must(t, err) // the store refuses memtables above 1 GiB
	must(t, store.Close())
}

// Only a store that knows the directory's redo mark keeps release 0.6 away from half of a batch.
func TestTheStoreClearsTheRedoMarkOfItsDirectory(t *testing.T) {
	dir, err := datadir.Open(t.TempDir(), "")
	must(t, err)
	defer dir.Close()
	must(t, dir.SetRedoMark(true))
	node, _ := nodetest.Idle(t, ring.MemberID{2}, ring.MemberID{3})
	budget := memory.Budget{Total: 256 << 20, Store: 32 << 20, Memtable: 4 << 20}
	store, err := openEngine(t.Context(), Config{Dir: dir, Node: node, Memory: budget, FilesMax: 100, Logger: discard})
	must(t, err)
	equal(t, "the mark after a start", dir.HasRedoMark(), false)
	must(t, store.Close())
}
