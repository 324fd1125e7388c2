package data

import (
	"testing"

	"github.com/ringd/ringd/cluster"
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

// Only a store that knows the directory's redo mark keeps release 0.6 away from half of a batch.
func TestTheStoreClearsTheRedoMarkOfItsDirectory(t *testing.T) {
	dir, err := cluster.OpenDir(t.TempDir(), "")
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
