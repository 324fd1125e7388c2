package maintenance

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/feature/redis/store"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// A finished transaction leaves no list of its keys. So if the cluster may have lost a write that this salvage
// does not bring back, any missing strict key may be another part of the same transaction, and is in doubt.
// There are two such cases:
//   - Only other lost disks have the write.
//   - The key has *diverged*: the cluster has another value for it than the store being salvaged, and can't
//     show that this value came after the store's. A salvage never replaces a value.

// fitsTransactions reports whether transactions can write the keys of t.
func fitsTransactions(t replica.BucketType) bool { return t.Linearizable && t.Name != replica.OwnType }

// checkOtherDisks returns an error if an acknowledged write of a strict key may be only on other lost disks.
// A majority of the key's owners has stored such a write, so that takes a majority of other lost owners.
// An owner that is down counts as lost, because it may be the next to be removed.
func (s *salvageJob) checkOtherDisks(partitions []ring.PartitionID) error {
	oldState, err := s.old.State()
	if err != nil {
		return partialError(fmt.Sprintf("it may belong to one transaction with a key on another lost disk, which can't be checked: %v", err))
	}
	members := s.runner.node.State().Members
	isAvailable := func(id ring.MemberID) bool {
		m, isMember := members[id]
		return id == s.old.ID() || (isMember && !m.Gone && s.runner.coord.Reaches(id))
	}
	for _, t := range oldState.BucketTypes {
		if !fitsTransactions(t) {
			continue
		}
		for _, p := range partitions {
			owners := oldState.Ring.FirstOwners(p, t.N)
			if lost := slices.DeleteFunc(slices.Clone(owners), isAvailable); len(lost) > len(owners)/2 {
				return partialError("it may belong to one transaction with a key whose newest value is only on another lost disk")
			}
		}
	}
	return nil
}

// findDiverged compares the strict keys of the store with the cluster's. It has to run before any key is
// salvaged. Records that can't be read are reported later, by s.partition.
func (s *salvageJob) findDiverged(ctx context.Context, p ring.PartitionID) {
	types := s.runner.node.State().BucketTypes
	isWanted := func(f vnode.Found) bool { return f.Err == nil && fitsTransactions(types[f.Item.Key.Type]) }
	_ = pages(ctx, s.store, p, 0, isWanted, func(items []replica.Item) bool {
		forEachConcurrently(ctx, salvageStrictKeys, items, func(item replica.Item) {
			s.doubtAll(s.checkNotDiverged(ctx, item))
		})
		return true
	})
}

// checkNotDiverged returns an error if the strict key in item has diverged, or can't be compared.
func (s *salvageJob) checkNotDiverged(ctx context.Context, item replica.Item) error {
	k := item.Key
	if isDeleted, _ := s.old.HasDeletedType(s.runner.node.State(), k.Type); isDeleted {
		return nil
	}
	if decided, isDecided := s.decided[k]; isDecided {
		item.Object = decided.Object
	}
	o, _ := causal.DecodeObject(item.Object) // it was decoded when it was read
	if o.State() == nil || o.State().State.Version == 0 {
		return nil // the key was never written
	}
	name, hasDiverged, err := s.compareStrict(ctx, k, o.State())
	if err != nil {
		return fmt.Errorf("it waits until the key %q in bucket %q can be compared with the cluster's: %w",
			store.NameOf(k), k.Bucket, err)
	}
	if !hasDiverged {
		return nil
	}
	event.SalvageKeyDiffers.Report(s.runner.log, "bucket_type", k.Type, "bucket", k.Bucket, "key", name)
	return partialError(
		fmt.Sprintf("it may belong to one transaction with a key that may have lost a write, such as %q in bucket %q", name, k.Bucket))
}

// compareStrict reports whether k, whose state in the store is old, has diverged. name is that of the key,
// or of a Redis key in it that differs.
func (s *salvageJob) compareStrict(ctx context.Context, k replica.Key, old *causal.Sibling) (name string, hasDiverged bool, _ error) {
	found, err := s.runner.coord.Get(ctx, replica.Get{Key: k})
	if err != nil || !found.Object.Live() {
		return "", false, err
	}
	present := found.Object.State()
	isSame := !old.Tombstone && bytes.Equal(present.Value, old.Value)
	if isSame || follows(present.State, old.State) {
		return "", false, nil
	}
	if id, isKeyset := store.KeysetAt(s.runner.node.State().BucketTypes[k.Type], k); isKeyset {
		return s.runner.redis.FindDiffering(id, store.OldKeyset{Value: old.Value, Read: s.oldObject})
	}
	_, isVacant := s.runner.entities.Revived(present.Value, old.Value)
	return k.Key, !isVacant, nil
}

// follows reports whether the history of the state present has the write that made the state old. The
// versions alone don't tell, because ballots may be used again after a loss of data.
func follows(present, old *causal.State) bool {
	return slices.ContainsFunc(old.Recent, func(w causal.RecentWrite) bool {
		return w.Version == old.Version && slices.Contains(present.Recent, w)
	}) || slices.ContainsFunc(old.Once, func(w causal.OnceWrite) bool {
		return w.Version == old.Version && slices.Contains(present.Once, w)
	})
}
