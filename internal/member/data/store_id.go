package data

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/datadir"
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
// blocks, and all vnodes if the store is behind seenAt, the position at which a witness has seen it.
func identifyStore(
	store *pebblestore.Store, dir *datadir.Dir, clusterState *state.State, seenAt uint64, log *slog.Logger,
) error {
	name, err := dir.Store()
	if err != nil {
		return err
	}
	corrupt, named := store.Damaged(), name != ""
	whole := false
	if named {
		whole, err = hasName(store, corrupt, name)
		if err != nil {
			return err
		}
	}
	isReplaced := named && !whole
	isRolledBack := !isReplaced && positionOf(name, store.FoundAt()) < seenAt
	if whole && len(corrupt) == 0 && !isRolledBack {
		return nil
	}
	if len(corrupt) > 0 {
		// The process that found the corruption has exited, so this one raises the alarm.
		event.StoreCorrupt.Report(log, "detail", "this start has discarded the unreadable blocks")
	}
	if isRolledBack && !slices.ContainsFunc(corrupt, hasAllKeys) {
		event.DiskRolledBack.Report(log, "store", true)
		corrupt = []storage.Range{storage.AllRange()} // the lost writes may have changed any key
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
	if named || isRolledBack {
		n, err := markLost(b, store, dir, clusterState, whole, corrupt)
		if err != nil {
			return err
		}
		event.StoreIncomplete.Report(log, "partitions", n, "corrupt_keys", describeKeys(clusterState.Ring, corrupt))
	}
	if !named && !isRolledBack {
		name = newStoreName(0)
	} else if !whole || slices.ContainsFunc(corrupt, hasAllKeys) {
		name = newStoreName(max(eraOf(name), seenAt>>cluster.StoreEraShift) + 1)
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

// newStoreName returns a random name that ends with the given era. A store that has lost its latest
// writes counts them a second time. The new era puts its positions above all that witnesses have seen.
func newStoreName(era uint64) string { return fmt.Sprintf("%016x.%d", randomUint64(), era) }

// eraOf returns the era in the name of a store. It is 0 for the names of releases up to 0.8.
func eraOf(name string) uint64 {
	_, suffix, _ := strings.Cut(name, ".")
	era, _ := strconv.ParseUint(suffix, 10, 64-cluster.StoreEraShift)
	return era
}

// positionOf returns the position that witnesses keep, for the named store at the engine's own position.
func positionOf(name string, inEngine uint64) uint64 {
	return eraOf(name)<<cluster.StoreEraShift + inEngine
}

// announceStore makes the node tell witnesses the store's position. Call it after identifyStore.
func announceStore(store *pebblestore.Store, dir *datadir.Dir, node *cluster.Node) error {
	name, err := dir.Store()
	if err != nil {
		return err
	}
	eraStart := positionOf(name, 0)
	return node.StoreOpened(eraStart+store.FoundAt(), func() uint64 { return eraStart + store.Position() })
}

// markLost marks the partitions that overlap the corrupt ranges as incomplete. If hasName is false,
// the store was emptied or replaced, and all partitions are marked. It adds these changes to b, and
// returns the number of marked partitions.
func markLost(
	b *storage.Batch,
	left storage.Reader,
	dir *datadir.Dir,
	clusterState *state.State,
	hasName bool,
	corrupt []storage.Range,
) (n int, err error) {
	self := dir.ID()
	installed := upkeep.ForVnodes(clusterState, self)
	if clusterState.HasJointWrites && storage.JointsRange().Overlaps(corrupt) {
		if err := vnode.LoseJoints(b, left, self, installed); err != nil {
			return 0, err
		}
	}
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
