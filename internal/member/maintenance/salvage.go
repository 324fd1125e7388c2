package maintenance

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/feature/redis/store"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore"
	"github.com/ringd/ringd/vnode"
)

const (
	// salvageTries bounds the attempts to send a page of objects to the owner of a replica slot. A
	// page is sent again only if the slot turns out to have moved to another member.
	salvageTries = 3
	// salvageHints is how many hints are written at a time.
	salvageHints = 64
	// salvageCache is the size of the cache for the store being salvaged. It is small, because the
	// store is read once, in order.
	salvageCache = 16 << 20
	// salvageFiles is how many files the store being salvaged may keep open. Pebble accepts no lower limit.
	salvageFiles = 74
)

// salvageJob is a running request to copy the objects in a former member's data directory to their current owners.
type salvageJob struct {
	runner *Runner
	old    *datadir.SalvageDir
	store  storage.Reader
	report func(reports.SalvageProgress)
	scope  reports.SalvageScope
	// decided has the states that joint writes have decided, and that the store lacks at their keys.
	decided map[replica.Key]replica.JointState
	// unfinished has the keys of the transactions that may have taken effect only in part.
	unfinished map[replica.Key]bool
	// salt turns an actor into a new one of the same class.
	salt causal.Actor

	mu struct {
		sync.Mutex
		progress reports.SalvageProgress
		// named has the keys that were reported as in doubt.
		named map[replica.Key]bool
		// doubtOfAll says why any missing strict key may be only a part of a transaction, or is nil.
		doubtOfAll error
	}
}

// Salvage copies the objects in the data directory of a removed member to their current owners.
func (mr *Runner) Salvage(ctx context.Context, scope reports.SalvageScope, report func(reports.SalvageProgress)) error {
	clusterState := mr.node.State()
	partitions, err := inScope(clusterState, reports.RepairScope{})
	if err != nil {
		return err
	}
	old, err := datadir.OpenSalvage(scope.Directory)
	if err != nil {
		return err
	}
	defer old.Close()
	if err := old.Check(clusterState); err != nil {
		return err
	}
	o := pebblestore.DefaultOptions()
	o.ReadOnly = true
	o.CacheBytes = salvageCache
	o.OpenFilesMax = salvageFiles
	o.Logger = mr.log
	o.Event = func(e pebblestore.Event) { // The store's own events would raise alarms about this member's disk.
		event.SalvageDiskFault.Report(mr.log, "directory", scope.Directory, "fault", e.Kind.Name, "detail", e.Detail)
	}
	disk, err := pebblestore.Open(old.Path(datadir.StoreDir), o)
	if err != nil {
		return replica.Errorf(replica.KindPrecondition, "the store in the data directory %s can't be read: %v",
			scope.Directory, err)
	}
	defer disk.Close()
	event.SalvageBegun.Report(mr.log, "directory", scope.Directory, "member", old.Name(), "id", old.ID())
	s := &salvageJob{runner: mr, old: old, store: disk, report: report, scope: scope}
	s.unfinished = make(map[replica.Key]bool)
	s.mu.named = make(map[replica.Key]bool)
	s.salt = causal.Actor(rand.Uint64() << 8)
	s.count(func(p *reports.SalvageProgress) {
		p.Member = old.ID()
		p.Name = old.Name()
		p.PartitionsTotal = len(partitions)
		if len(disk.Damaged()) > 0 {
			p.RecordsDamaged++
			p.LastError = errors.New("the store has lost an unknown number of writes with a corrupt or missing file")
		}
	})
	if err := s.readJoints(ctx); err != nil {
		return replica.Errorf(replica.KindUnavailable, "the unfinished transactions in %s can't be checked: %v", scope.Directory, err)
	}
	s.readLedgers(ctx, partitions)
	if scope.StrictKeys && !scope.PartialTransactions {
		s.doubtAll(s.checkOtherDisks(partitions))
		forEachConcurrently(ctx, clusterState.Settings.TransferConcurrency, partitions, func(p ring.PartitionID) {
			s.findDiverged(ctx, p)
		})
	}
	defer s.keepTimersPaused(ctx)()
	forEachConcurrently(ctx, clusterState.Settings.TransferConcurrency, partitions, func(p ring.PartitionID) {
		s.partition(ctx, p)
	})
	return cancellationError(ctx)
}

func (s *salvageJob) count(f func(*reports.SalvageProgress)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(&s.mu.progress)
	s.report(s.mu.progress)
}

// An inDoubtError says why an object is written only on request. Without that request, another salvage leaves it too.
type inDoubtError string

func (e inDoubtError) Error() string { return string(e) }

// A partialError is like an inDoubtError, for a strict key that may be only a part of a transaction.
type partialError string

func (e partialError) Error() string { return string(e) }

// reportLeft reports that objects of p could not be salvaged, and why.
func (s *salvageJob) reportLeft(p ring.PartitionID, objects int, err error) {
	s.count(func(sum *reports.SalvageProgress) {
		sum.ObjectsLeft += objects
		sum.LastError = err
		if _, isPartial := errors.AsType[partialError](err); isPartial {
			sum.ObjectsInDoubt += objects
			sum.StrictKeysInDoubt += objects
		} else if _, isInDoubt := errors.AsType[inDoubtError](err); isInDoubt {
			sum.ObjectsInDoubt += objects
		} else if !slices.Contains(sum.PartitionsLeft, p) {
			sum.PartitionsLeft = append(slices.Clone(sum.PartitionsLeft), p)
		}
	})
}

// partition sends all objects of partition p from the store being salvaged to p's current owners.
func (s *salvageJob) partition(ctx context.Context, p ring.PartitionID) {
	clusterState := s.runner.node.State()
	sound := func(f vnode.Found) bool {
		k := f.Item.Key
		if isDeleted, err := s.old.HasDeletedType(clusterState, k.Type); err != nil {
			s.reportLeft(p, 1, err)
			return false
		} else if isDeleted {
			return false
		}
		if f.Err != nil && !vnode.IsCorrupt(f.Err) {
			s.reportLeft(p, 1, fmt.Errorf("partition %d: the value of %q in bucket %q can't be read: %w",
				p, k.Key, k.Bucket, f.Err))
			return false
		}
		// Check the key's partition only if its bucket type is known, because the partition depends
		// on the type. A key of an unknown type is reported later, by s.page.
		if _, isKnown := clusterState.BucketType(k.Type); isKnown && f.Err == nil && clusterState.Partition(k) != p {
			f.Err = errors.New("the key belongs to another partition")
		}
		if f.Err != nil {
			s.count(func(sum *reports.SalvageProgress) {
				sum.RecordsDamaged++
				sum.LastError = fmt.Errorf("partition %d: the record of %q in bucket %q is damaged: %w",
					p, k.Key, k.Bucket, f.Err)
			})
		}
		return f.Err == nil
	}
	var decided []replica.Item
	for k, state := range s.decided {
		if item := (replica.Item{Key: k, Object: state.Object}); state.Partition == p && sound(vnode.Found{Item: item}) {
			decided = append(decided, item)
		}
	}
	s.page(ctx, p, decided)
	isWanted := func(f vnode.Found) bool {
		_, isOutdated := s.decided[f.Item.Key]
		return !isOutdated && sound(f)
	}
	if err := pages(ctx, s.store, p, ring.ReplicasMax, isWanted, func(items []replica.Item) bool {
		s.page(ctx, p, items)
		return true
	}); err != nil {
		s.reportLeft(p, 0, fmt.Errorf("partition %d: the remaining records can't be read: %w", p, err))
	}
	s.count(func(sum *reports.SalvageProgress) { sum.PartitionsDone++ })
}

// page sends each of the items to its owners, whose number depends on the item's bucket type.
// Strict (linearizable) keys go through s.strictKey instead.
func (s *salvageJob) page(ctx context.Context, p ring.PartitionID, items []replica.Item) {
	bytes := 0
	byN := make(map[int][]replica.Item)
	var strict []strictValue
	expiredBy, _ := s.runner.newInput().ExpiredBy()
	for _, item := range items {
		bytes += len(item.Object)
		t, _, err := s.runner.coord.BucketType(ctx, item.Key.Type)
		if err != nil {
			s.reportLeft(p, 1, err)
			continue
		}
		o, err := causal.DecodeObject(item.Object)
		switch {
		case err != nil:
			s.reportLeft(p, 1, err)
		case s.scope.StrictKeys && s.runner.entities.IsDerived(t):
			// Old wake-ups could fire before a service knows that it has to wait. It rebuilds them afterwards.
		case !t.Linearizable && !o.IsRegister():
			byN[t.N] = append(byN[t.N], item)
		case t.Linearizable && o.IsUnsettled():
			strict = append(strict, strictValue{t, item.Key, o.State()})
		case !o.LiveAt(expiredBy.UnixMilli()):
			// The strict key was deleted or has expired, so there is nothing to salvage.
		case t.Linearizable && o.State() != nil:
			strict = append(strict, strictValue{t, item.Key, o.State()})
		default:
			s.reportLeft(p, 1,
				fmt.Errorf("bucket type %q is strict in the cluster but not in the old directory, or vice versa, so its keys can't be salvaged", t.Name))
		}
	}
	forEachConcurrently(ctx, salvageStrictKeys, strict, func(v strictValue) {
		salvage := s.strictKey
		if v.old.State.Ledger != nil {
			salvage = s.unsettledKey
		}
		if err := salvage(ctx, v); err != nil {
			s.reportLeft(p, 1,
				fmt.Errorf("partition %d: the strict key %q in bucket %q: %w", p, store.NameOf(v.key), v.key.Bucket, err))
		}
	})
	for n, of := range byN {
		of = s.withoutDoubts(ctx, p, of)
		var owners sync.WaitGroup
		var mu sync.Mutex
		left := make(map[int]bool) // indexes of the objects that could not be delivered to at least one replica slot
		for slot := range s.runner.node.State().Ring.FirstOwners(p, n) {
			owners.Go(func() {
				for _, i := range s.give(ctx, p, slot, of) {
					mu.Lock()
					left[i] = true
					mu.Unlock()
				}
			})
		}
		owners.Wait()
		if len(left) > 0 {
			s.count(func(sum *reports.SalvageProgress) { sum.ObjectsLeft += len(left) })
		}
	}
	s.count(func(sum *reports.SalvageProgress) {
		sum.ObjectsRead += len(items)
		sum.BytesRead += int64(bytes)
	})
}

// give sends objects to the owner of a replica slot. If that fails, it stores them as hints for the owner.
// It returns the indexes of the objects that it could neither send nor store.
func (s *salvageJob) give(ctx context.Context, p ring.PartitionID, slot int, items []replica.Item) []int {
	var last *replica.Error
	for range salvageTries {
		owners := s.runner.node.State().Ring.FirstOwners(p, slot+1)
		owner := owners[len(owners)-1] // the slot's owner, or the last owner if a disaster recovery removed the slot
		if !s.runner.coord.Reaches(owner) {
			break
		}
		op := handoff.NewSalvage(p, slot, s.old.ID(), owner, items, handoff.Sending{Throttle: s.runner.throttle})
		last = s.runner.transfers.run(ctx, p, op)
		if n := op.Changed(); n > 0 {
			s.count(func(sum *reports.SalvageProgress) { sum.CopiesChanged += n })
		}
		if last == nil {
			return nil
		}
		if last.Kind != replica.KindStaleRing && last.Kind != replica.KindNotOwner {
			break
		}
		// The slot has moved. Fetch the newer ring from the leader, and retry.
		if err := s.runner.node.Refresh(ctx); err != nil {
			break
		}
	}
	var mu sync.Mutex
	var left []int
	indexes := make([]int, len(items))
	for i := range indexes {
		indexes[i] = i
	}
	hinted := 0
	forEachConcurrently(ctx, salvageHints, indexes, func(i int) {
		changed, err := s.hint(ctx, p, slot, items[i])
		mu.Lock()
		defer mu.Unlock()
		switch {
		case err != nil:
			left, last = append(left, i), err
		case changed:
			hinted++
		}
	})
	if ctx.Err() != nil {
		return indexes
	}
	if hinted > 0 {
		s.count(func(sum *reports.SalvageProgress) { sum.ObjectsHinted += hinted })
	}
	if len(left) > 0 {
		s.reportLeft(p, 0, last)
	}
	return left
}

// hint stores an object in this member's vnode, as a hint for the owner of a replica slot. It returns false
// if the vnode already had that hint.
func (s *salvageJob) hint(
	ctx context.Context, p ring.PartitionID, slot int, item replica.Item,
) (changed bool, err *replica.Error) {
	answers := make(chan replica.Message, 1)
	s.runner.coord.AskLocal(replica.Envelope{
		From: s.runner.self, To: s.runner.self, Epoch: s.runner.node.State().Ring.Epoch(), Partition: p, Fallback: true,
		Deadline: clock.Now().Add(answerWithin), Message: replica.Store{Key: item.Key, Slot: slot, Object: item.Object},
	}, func(a replica.Envelope) { answers <- a.Message })
	timer := time.NewTimer(answerWithin)
	defer timer.Stop()
	select {
	case m := <-answers:
		switch m := m.(type) {
		case replica.StoreAnswer:
			return m.Changed, nil
		case replica.Failure:
			return false, m.Err
		default:
			return false, replica.Errorf(replica.KindInternal, "storing a hint: unexpected answer %T from the vnode", m)
		}
	case <-timer.C:
		return false, replica.Errorf(replica.KindUnknown, "partition %d: no answer within %v from the vnode",
			p, answerWithin)
	case <-ctx.Done():
		return false, replica.Errorf(replica.KindUnavailable,
			"the member is stopping, or the request has timed out or was cancelled")
	}
}
