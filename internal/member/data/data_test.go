package data

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/datadir"
	"github.com/ringd/ringd/internal/testing/nodetest"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
	"github.com/ringd/ringd/vnode/batch"
)

const (
	// wireWithDenseTrees is the last wire version without sparse Merkle trees.
	wireWithDenseTrees = 6
	// wireWithRedo is the first wire version with redo records.
	wireWithRedo = 11
)

// configAt returns the configuration of a member with redo records, in a cluster of three whose state
// records the given wire version.
func configAt(t *testing.T, wireVersion uint32) Config {
	node, dir := nodetest.Idle(t, ring.MemberID{2}, ring.MemberID{3})
	next := *node.State()
	next.Version++
	next.Members = maps.Clone(next.Members)
	for id, m := range next.Members {
		m.WireVersion = wireVersion
		m.Capabilities = state.CapabilitiesOf(wireVersion)
		next.Members[id] = m
	}
	encoded, err := next.Encode()
	must(t, err)
	must(t, node.Adopt(encoded))
	budget := memory.Budget{Total: 256 << 20, Store: 32 << 20, Memtable: 4 << 20}
	return Config{Dir: dir, Node: node, WireMax: wireWithRedo, Memory: budget, FilesMax: 100, Logger: discard}
}

// storeOf returns a Store without vnodes.
func storeOf(t *testing.T, c Config) *Store {
	engine, err := openEngine(t.Context(), c)
	must(t, err)
	t.Cleanup(func() { must(t, engine.Close()) })
	return &Store{config: c, engine: engine}
}

// Without the mark, an earlier release would open the store, and overlook the keys that have no tree entries.
func TestTreesAreSparseOnlyInAMarkedDirectory(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(*Config)
		isSparse bool
	}{
		"all members can":          {func(*Config) {}, true},
		"this one is downgraded":   {func(c *Config) { c.WireMax = wireWithDenseTrees }, false},
		"the mark can't be stored": {func(c *Config) { must(t, os.Mkdir(c.Dir.Path(datadir.IdentityFile+".new"), 0o700)) }, false},
	} {
		d := &Store{config: configAt(t, wireWithRedo)}
		c.change(&d.config)
		got := []bool{d.forVnodes(d.config.Node.State()).SparseTrees, d.config.Dir.HasSparseTrees()}
		equal(t, name+": sparse, marked", got, []bool{c.isSparse, c.isSparse})
	}
}

// Sparse trees that lose their roots would count as dense and empty, and so hide the surviving objects.
func TestLossKeepsTheTreesSparse(t *testing.T) {
	c := configAt(t, wireWithDenseTrees) // as after the rollback of another member
	must(t, c.Dir.SetSparseTrees(true))
	store, got, want := storeOf(t, c).engine, new(storage.Batch), new(storage.Batch)
	lost := []storage.Range{{}}
	lost[0].Lower, lost[0].Upper = storage.DataRange(2)
	must(t, errOf(markLost(got, store, c.Dir, c.Node.State(), true, lost)))
	must(t, vnode.LoseRanges(want, store, 2, c.Dir.ID(), vnode.Installed{Ring: c.Node.State().Ring, SparseTrees: true}, lost))
	equal(t, "changes", got.Ops(), want.Ops())
}

// The earlier entries of a journal have outdated values.
func TestOnlyAWholeJournalIsReplayedAfterALoss(t *testing.T) {
	for _, isEndLost := range []bool{false, true} {
		c, key := configAt(t, wireWithRedo), storage.AppendMetaKey(nil, "often")
		store := openStoreIn(t, c.Dir.Path(datadir.StoreDir))
		b := batch.New[string]()
		b.OpenJournal(0, 8)
		for _, value := range []string{"old", "new"} {
			b.Begin(store)
			b.SetOften(key, []byte(value))
			b.SetOften(storage.Successor(key), []byte(value)) // a lone key would skip the journal
			changes, _, _ := b.End()
			must(t, errOf(store.Apply(changes)))
		}
		lost, journals := storage.MemberIndexRange(), storage.JournalsRange()
		if isEndLost {
			must(t, store.Scan(journals.Lower, journals.Upper, func(entry, _ []byte) bool {
				lost = storage.Range{Lower: bytes.Clone(entry), Upper: storage.Successor(entry)}
				return true
			}))
		}
		loss := new(storage.Batch)
		loss.DeleteRange(lost.Lower, lost.Upper)
		must(t, errors.Join(errOf(store.Apply(loss)), store.Close()))
		list, err := json.Marshal([]storage.Range{lost})
		must(t, errors.Join(err, os.WriteFile(c.Dir.Path("store/damaged.json"), list, 0o600)))

		store = openStoreIn(t, c.Dir.Path(datadir.StoreDir))
		must(t, identifyStore(store, c.Dir, c.Node.State(), 0, discard))
		value, err := store.Get(key)
		must(t, err)
		equal(t, "old, new", []bool{string(value) == "old", string(value) == "new"}, []bool{false, !isEndLost})
	}
}

func TestNothingIsIngestedBeforeAllMembersKnowRedoRecords(t *testing.T) {
	for wireVersion, isIngested := range map[uint32]bool{wireWithRedo - 1: false, wireWithRedo: true} {
		c := configAt(t, wireVersion)
		sets := []storage.Op{{Kind: storage.OpSet, Key: storage.AppendMetaKey(nil, "large"), Value: make([]byte, 1<<20)}}
		equal(t, "tables are written", len(storeOf(t, c).engine.Stage(sets)) > 0, isIngested)
	}
}

// After a clean stop, no write depends on a write-ahead log.
func TestCloseFlushesTheLogs(t *testing.T) {
	d := storeOf(t, configAt(t, wireWithRedo))
	setRecord(t, d.engine, storage.AppendMetaKey(nil, "k"), []byte("v"))
	must(t, d.Close())
	tables, err := filepath.Glob(d.config.Dir.Path("store/*.sst"))
	must(t, err)
	equal(t, "tables", len(tables), 1)
}

// A corrupt table may have the only copy of a key.
func TestCorruptTablesStayWhileAVnodeIsIncomplete(t *testing.T) {
	c := configAt(t, wireWithRedo)
	d := storeOf(t, c)
	isKeptLater := func() bool {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			d.removeCorruptTables(ctx)
		})
		return d.engine.KeepsDamagedTables()
	}
	must(t, os.Mkdir(c.Dir.Path("store/damaged"), 0o700))
	b := new(storage.Batch)
	must(t, vnode.Lose(b, d.engine, 7, c.Dir.ID(), vnode.Installed{Ring: c.Node.State().Ring}))
	must(t, errOf(d.engine.Apply(b)))
	equal(t, "kept after the loss", isKeptLater(), true)
	b = new(storage.Batch)
	b.Delete(storage.AppendPartitionMetaKey(nil, 7, "incomplete"))
	must(t, errOf(d.engine.Apply(b)))
	equal(t, "kept after the repair", isKeptLater(), false)
}
