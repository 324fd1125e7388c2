package data

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/testing/nodetest"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
	"github.com/ringd/ringd/vnode/batch"
)

// testConfig returns the configuration of a member in a cluster of three.
func testConfig(t *testing.T) Config {
	node, dir := nodetest.Idle(t, ring.MemberID{2}, ring.MemberID{3})
	budget := memory.Budget{Total: 256 << 20, Store: 32 << 20, Memtable: 4 << 20}
	return Config{Dir: dir, Node: node, Memory: budget, FilesMax: 100, Logger: discard}
}

// storeOf returns a Store without vnodes.
func storeOf(t *testing.T, c Config) *Store {
	engine, err := openEngine(t.Context(), c)
	must(t, err)
	t.Cleanup(func() { must(t, engine.Close()) })
	return &Store{config: c, engine: engine}
}

// Without the mark, release 0.2 would open the store, and overlook the keys that have no tree entries.
func TestVnodesStartOnlyInAMarkedDirectory(t *testing.T) {
	c := testConfig(t)
	must(t, os.Mkdir(c.Dir.Path(datadir.IdentityFile+".new"), 0o700))
	if _, err := Open(t.Context(), c); !strings.Contains(fmt.Sprint(err), datadir.IdentityFile) {
		t.Errorf("although the mark can't be stored, opening gives: %v", err)
	}
}

// The earlier entries of a journal have outdated values.
func TestOnlyAWholeJournalIsReplayedAfterALoss(t *testing.T) {
	for _, isEndLost := range []bool{false, true} {
		c, key := testConfig(t), storage.AppendMetaKey(nil, "often")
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

// After a clean stop, no write depends on a write-ahead log.
func TestCloseFlushesTheLogs(t *testing.T) {
	d := storeOf(t, testConfig(t))
	setRecord(t, d.engine, storage.AppendMetaKey(nil, "k"), []byte("v"))
	must(t, d.Close())
	tables, err := filepath.Glob(d.config.Dir.Path("store/*.sst"))
	must(t, err)
	equal(t, "tables", len(tables), 1)
}

// A corrupt table may have the only copy of a key.
func TestCorruptTablesStayWhileAVnodeIsIncomplete(t *testing.T) {
	c := testConfig(t)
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
