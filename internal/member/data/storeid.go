package data

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore"
	"github.com/ringd/ringd/vnode"
)

// identifyStore finds out whether the store still has all of its data. For that, a new store gets a random name, which is
// written to the data directory and to every keyspace of the store. If the name is missing or different somewhere, the
// store was emptied or replaced.
//
// The vnodes of such a store would answer "not found" for writes that they have acknowledged. So identifyStore marks them
// as incomplete: they get their data back from the other owners before they answer reads. It also marks the vnodes that
// lost data when the store discarded damaged tables.
func identifyStore(store *pebblestore.Store, dir *cluster.Dir, agreed *state.State, log *slog.Logger) error {
	name, err := dir.Store()
	if err != nil {
		return err
	}
	damaged, named := store.Damaged(), name != ""
	whole := false
	if named {
		if whole, err = hasName(store, damaged, name); err != nil || whole && len(damaged) == 0 {
			return err
		}
	}
	b := new(storage.Batch)
	if named {
		lost := func(p ring.PartitionID) bool { return !whole || overlaps(damaged, storage.PartitionRanges(uint32(p))) }
		n, err := markLost(b, store, dir, agreed, lost)
		if err != nil {
			return err
		}
		event.StoreIncomplete.Report(log, "partitions", n, "damaged_tables", len(damaged))
	}
	if journals := storage.JournalsRange(); overlaps(damaged, []storage.Range{journals}) {
		b.DeleteRange(journals.Lower, journals.Upper) // some journal entries were lost, so the remaining ones may be outdated
	}
	if !whole {
		name = fmt.Sprintf("%016x", randomUint64())
	}
	for _, key := range storage.SentinelKeys() {
		b.Set(key, []byte(name))
	}
	commit, err := store.Apply(b)
	if err == nil {
		err = commit.Wait()
	}
	if err != nil {
		return fmt.Errorf("naming the store: %w", err)
	}
	// Record the store's name in the data directory only now, so that the directory never has a name that the store has yet to save.
	return errors.Join(dir.SetStore(name), store.Forget())
}

// markLost marks as incomplete each partition for which lost returns true. It adds these changes to b, and returns the
// number of marked partitions.
func markLost(b *storage.Batch, left storage.Reader, dir *cluster.Dir, agreed *state.State, lost func(ring.PartitionID) bool) (n int, err error) {
	self := dir.ID()
	installed := upkeep.ForVnodes(agreed, self)
	installed.SparseTrees = dir.HasSparseTrees()
	for i := range agreed.Ring.Partitions() {
		p := ring.PartitionID(i)
		if !lost(p) {
			continue
		}
		if err := vnode.Lose(b, left, p, self, installed); err != nil {
			return n, err
		}
		n++
	}
	return n, nil
}

func overlaps(a, b []storage.Range) bool {
	return slices.ContainsFunc(a, func(x storage.Range) bool {
		return slices.ContainsFunc(b, func(y storage.Range) bool {
			return bytes.Compare(x.Lower, y.Upper) < 0 && bytes.Compare(y.Lower, x.Upper) < 0
		})
	})
}

// hasName reports whether the store has the given name in every keyspace. It skips a keyspace if the key that holds the name
// lies in a damaged range.
func hasName(store storage.Reader, damaged []storage.Range, name string) (bool, error) {
	for _, key := range storage.SentinelKeys() {
		if overlaps(damaged, []storage.Range{{Lower: key, Upper: storage.Successor(key)}}) {
			continue
		}
		value, err := store.Get(key)
		switch {
		case errors.Is(err, storage.ErrNotFound):
			return false, nil
		case err != nil:
			return false, fmt.Errorf("the name of the store: %w", err)
		case string(value) != name:
			return false, nil
		}
	}
	return true, nil
}
