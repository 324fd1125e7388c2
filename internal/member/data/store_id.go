package data

import (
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
	"github.com/ringd/ringd/vnode/batch"
)

// identifyStore finds out whether the store still has all of its data. For that, a new store gets a
// random name, which is written to the data directory and to every keyspace of the store. If the
// name is missing or different somewhere, the store was emptied or replaced.
//
// The vnodes of an emptied or replaced store would answer "not found" for writes that they had
// acknowledged. So identifyStore marks them as incomplete, which makes them restore their data from
// the other owners before they answer reads. It also marks the vnodes that had data in corrupt
// blocks.
func identifyStore(store *pebblestore.Store, dir *cluster.Dir, clusterState *state.State, log *slog.Logger) error {
	name, err := dir.Store()
	if err != nil {
		return err
	}
	corrupt, named := store.Damaged(), name != ""
	whole := false
	if named {
		whole, err = hasName(store, corrupt, name)
		isIntact := whole && len(corrupt) == 0
		if err != nil || isIntact {
			return err
		}
	}
	if len(corrupt) > 0 {
		// The process that found the corruption has exited, so this one raises the alarm.
		event.StoreCorrupt.Report(log, "detail", "this start has discarded the unreadable blocks")
	}
	b := new(storage.Batch)
	if journals := storage.JournalsRange(); journals.Overlaps(corrupt) {
		// Discard all journals. Some of their entries are corrupt, so replaying the others could write
		// outdated records.
		b.DeleteRange(journals.Lower, journals.Upper)
	} else if err := batch.Recover(store); err != nil { // replay the journals, so that markLost reads current records
		return err
	}
	vnode.LoseIndexes(b, corrupt)
	if named {
		n, err := markLost(b, store, dir, clusterState, whole, corrupt)
		if err != nil {
			return err
		}
		event.StoreIncomplete.Report(log, "partitions", n, "corrupt_keys", describeKeys(clusterState.Ring, corrupt))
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
		return fmt.Errorf("writing the name of the store: %w", err)
	}
	// Record the store's name in the data directory only after the store has saved it. Otherwise a
	// crash in between would look like data loss.
	return errors.Join(dir.SetStore(name), store.Forget())
}

// markLost marks the partitions that overlap the corrupt ranges as incomplete. If hasName is false,
// the store was emptied or replaced, and all partitions are marked. It adds these changes to b, and
// returns the number of marked partitions.
func markLost(
	b *storage.Batch,
	left storage.Reader,
	dir *cluster.Dir,
	clusterState *state.State,
	hasName bool,
	corrupt []storage.Range,
) (n int, err error) {
	self := dir.ID()
	installed := upkeep.ForVnodes(clusterState, self)
	installed.SparseTrees = dir.HasSparseTrees()
	for i := range uint32(clusterState.Ring.Partitions()) {
		p, lost := ring.PartitionID(i), corrupt
		if !hasName {
			// The store was emptied or replaced, so any record may be missing. Add only the partition's
			// derived data to the lost ranges: outside the corrupt ranges, a record that still exists
			// can't have reverted to an older version.
			lost = slices.Concat(corrupt, storage.DerivedRanges(i))
		}
		if !slices.ContainsFunc(storage.PartitionRanges(i), func(r storage.Range) bool { return r.Overlaps(lost) }) {
			continue
		}
		if err := vnode.LoseRanges(b, left, p, self, installed, lost); err != nil {
			return n, err
		}
		n++
	}
	return n, nil
}

// describeKeys says which keys lie in the corrupt ranges.
func describeKeys(r *ring.Ring, corrupt []storage.Range) (described []string) {
	if slices.ContainsFunc(corrupt, hasAllKeys) { // as after the loss of a write-ahead log
		return []string{"all"}
	}
	for p := range r.Partitions() {
		if keys := vnode.DescribeKeys(ring.PartitionID(p), corrupt); keys != "" {
			described = append(described, fmt.Sprintf("partition %d: %s", p, keys))
		}
	}
	return described
}

func hasAllKeys(r storage.Range) bool {
	all := storage.AllRange()
	return slices.Equal(r.Lower, all.Lower) && slices.Equal(r.Upper, all.Upper)
}

// hasName reports whether the store has the given name in every keyspace. It skips a keyspace if
// the key that holds the name lies in a corrupt range.
func hasName(store storage.Reader, corrupt []storage.Range, name string) (bool, error) {
	for _, key := range storage.SentinelKeys() {
		if slices.ContainsFunc(corrupt, func(r storage.Range) bool { return r.Contains(key) }) {
			continue
		}
		value, err := store.Get(key)
		switch {
		case errors.Is(err, storage.ErrNotFound):
			return false, nil
		case err != nil:
			return false, fmt.Errorf("reading the name of the store: %w", err)
		case string(value) != name:
			return false, nil
		}
	}
	return true, nil
}
