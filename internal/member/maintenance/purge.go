package maintenance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
)

// PreparePurge makes this member's vnodes delete all that was deleted or overwritten at another member, or
// has expired, by the time upTo. That is now, unless expired values wait for a linked site. It skips the
// unreached members, and the hints for them. Any of them may have the only copy of a deletion, as an owner
// or as a fallback.
func (mr *Runner) PreparePurge(ctx context.Context) (upTo time.Time, unreached []string, _ error) {
	now, isKnown := mr.newInput().ExpiredBy()
	upTo = now
	if !isKnown {
		return upTo, nil, errors.New("too few members agree on the time")
	}
	if !mr.node.State().Ring.HasOwners() {
		return upTo, nil, nil
	}
	unreached = mr.Unreached()
	compare := func(ctx context.Context) error { return mr.compareWithOwners(ctx, unreached) }
	awaitHints := func(ctx context.Context) error {
		if len(unreached) > 0 {
			return nil // the hints for those members stay, and the purge does not count
		}
		return mr.awaitHintsOfOthers(ctx)
	}
	sweep := func(ctx context.Context) error {
		swept, err := mr.sweep(ctx)
		if err == nil && swept.Before(upTo) {
			upTo = swept
		}
		return err
	}
	sweepSiblings := func(ctx context.Context) error { return mr.sweepSiblings(ctx, now, len(unreached) == 0) }
	// A partial purge is repeated, so it may leave the expired values whose deletion needs an unreached member.
	ifPossible := func(step func(context.Context) error) func(context.Context) error {
		return func(ctx context.Context) error {
			if err := step(ctx); len(unreached) == 0 {
				return err
			}
			return cancellationError(ctx)
		}
	}
	// The first comparison may bring expired values. The second brings the deletions of the steps before it.
	// The second sweep deletes the expired winners that their losers have kept from the first.
	for _, step := range []func(context.Context) error{
		mr.checkOwnsAllData, mr.deliverHints, awaitHints, compare,
		ifPossible(mr.purgeRedis), ifPossible(sweep), ifPossible(sweepSiblings), ifPossible(sweep), compare,
		mr.awaitClearedTypes, mr.eraseKeyLogs, mr.sweepIndexes,
	} {
		if err := step(ctx); err != nil {
			return upTo, nil, err
		}
	}
	return upTo, unreached, nil
}

// Unreached returns the names of the storage members that this member can't reach, sorted.
func (mr *Runner) Unreached() (names []string) {
	for id, m := range mr.node.State().Members {
		if m.Role == state.RoleStorage && !m.Gone && !mr.coord.Reaches(id) {
			names = append(names, m.Name)
		}
	}
	slices.Sort(names)
	return names
}

// checkOwnsAllData returns an error if the member may have data of former or future partitions, which
// gets no deletions.
func (mr *Runner) checkOwnsAllData(context.Context) error {
	for _, move := range mr.node.State().Moves {
		if move.To == mr.self {
			return fmt.Errorf("partition %d has yet to move to the member", move.Partition)
		}
	}
	if n := mr.Status().Former; n > 0 {
		return fmt.Errorf("the member has yet to drop its data of %d partitions that it no longer owns", n)
	}
	return nil
}

func (mr *Runner) deliverHints(ctx context.Context) error {
	_, isLate, err := mr.awaitHints(ctx)
	if isLate {
		return errors.New("hinted handoff to a member that is up has not finished")
	}
	return err
}

// awaitHintsOfOthers waits until each other member has been without hints for each partition that this one
// stores. A hint may have the only copy of a deletion. Release 0.8 can't be asked.
func (mr *Runner) awaitHintsOfOthers(ctx context.Context) error {
	clusterState := mr.node.State()
	if !clusterState.Has(state.CapabilityOrphans) {
		return nil
	}
	hasCopies := len(upkeep.CopyHolders(clusterState)) > 0
	partitions := slices.DeleteFunc(allPartitions(clusterState), func(p ring.PartitionID) bool {
		return !hasCopies && !slices.Contains(clusterState.Ring.Owners(p), mr.self)
	})
	for id, m := range clusterState.Members {
		if id == mr.self || m.Role != state.RoleStorage || m.Gone {
			continue
		}
		errs := make([]error, clusterState.Ring.Partitions())
		deadline := clock.Now().Add(hintsWithin)
		forEachConcurrently(ctx, clusterState.Settings.TransferConcurrency, partitions, func(p ring.PartitionID) {
			errs[p] = mr.awaitHintsAt(ctx, id, p, deadline)
		})
		if err := cmp.Or(append(errs, cancellationError(ctx))...); err != nil {
			return fmt.Errorf("waiting for the hints of member %s: %w", m.Name, err)
		}
	}
	return nil
}

func (mr *Runner) awaitHintsAt(ctx context.Context, id ring.MemberID, p ring.PartitionID, deadline time.Time) error {
	for {
		env := replica.Envelope{To: id, Epoch: mr.node.State().Ring.Epoch(), Partition: p, Message: replica.FindStrays{}}
		answer, err := mr.askWithRetries(ctx, env)
		if strays, _ := answer.(replica.FindStraysAnswer); err != nil || !strays.HasHints {
			return err
		}
		if clock.Now().After(deadline) || !clock.Sleep(ctx, recountHintsEvery) {
			return fmt.Errorf("hinted handoff of partition %d has not finished", p)
		}
	}
}

func (mr *Runner) purgeRedis(ctx context.Context) error {
	return mr.redis.Purge(ctx, func(bytes int) { mr.AwaitBudget(ctx, bytes) })
}

// sweep deletes the expired keys of all partitions that the member owns. It returns the time up to which none is left.
func (mr *Runner) sweep(ctx context.Context) (time.Time, error) {
	type outcome struct {
		upTo       time.Time
		isComplete bool
	}
	done := make(chan outcome, 1)
	mr.enqueue(upkeep.Sweep{Then: func(upTo time.Time, isComplete bool) { done <- outcome{upTo, isComplete} }})
	select {
	case swept := <-done:
		if !swept.isComplete {
			return time.Time{}, errors.New("some expired keys can't be deleted")
		}
		return swept.upTo, nil
	case <-ctx.Done():
		return time.Time{}, cancellationError(ctx)
	}
}

// sweepSiblings deletes the expired siblings of keys that have other values, and the losers of
// last-write-wins and of registers. No index lists them, so it reads all keys that may have some.
//
// Losers stay unless the member has all writes up to the given time: if the first attempt of a retried
// winner is missing, a loser may yet win.
func (mr *Runner) sweepSiblings(ctx context.Context, by time.Time, hasAllWrites bool) error {
	clusterState := mr.node.State()
	for _, t := range clusterState.BucketTypes {
		sweepsLosers := hasAllWrites && clusterState.Has(state.CapabilitySweepsLosers) && !onlyReceives(clusterState, t.Name)
		var hidden hiddenSiblings
		switch kind := t.Data.Kind; {
		case t.Linearizable || t.Name == state.RedisPagesType:
			continue
		case kind == crdt.None && !t.LastWriteWins:
			hidden = func(_ string, o causal.Object) []causal.Sibling { return expiredValues(o, by) }
		case sweepsLosers && t.LastWriteWins:
			hidden = func(_ string, o causal.Object) []causal.Sibling { return losersBy(o, by) }
		case sweepsLosers && (kind == crdt.Register || kind == crdt.Map):
			hidden = func(name string, o causal.Object) []causal.Sibling { return registerLosersBy(kind, name, o, by) }
		default:
			continue
		}
		for _, p := range allPartitions(clusterState) {
			if !clusterState.Ring.IsOwner(p, t.N, mr.self) {
				continue
			}
			lower, upper := storage.TypeRange(uint32(p), []byte(t.Name))
			if err := mr.sweepSiblingsIn(ctx, lower, upper, hidden); err != nil {
				return fmt.Errorf("deleting the expired or overwritten siblings of partition %d: %w", p, err)
			}
		}
	}
	return nil
}

// onlyReceives reports whether a link brings the keys of a bucket type, and takes none back. The source's
// purge then deletes the losers for both sites. A deletion at this site would make the two differ.
func onlyReceives(clusterState *state.State, bucketType string) bool {
	for _, l := range clusterState.Links {
		if d := l.Types[bucketType].Direction; d.Receives && !d.Sends {
			return true
		}
	}
	return false
}

// expiredValues returns the values of o that have expired by the given time.
func expiredValues(o causal.Object, by time.Time) []causal.Sibling {
	return slices.DeleteFunc(o.Siblings, func(s causal.Sibling) bool { return s.Tombstone || !s.Expired(by.UnixMilli()) })
}

// losersBy returns the siblings of o that have lost, by last-write-wins, against a write up to the given time.
func losersBy(o causal.Object, by time.Time) []causal.Sibling {
	if len(o.Siblings) < 2 {
		return nil
	}
	winner := o.Winner()
	if winner.Time.Time().After(by) {
		return nil
	}
	return o.Losers(winner)
}

// registerLosersBy is like losersBy for a part of a data type. It returns nil unless the part is a register.
func registerLosersBy(kind crdt.Kind, name string, o causal.Object, by time.Time) []causal.Sibling {
	values := o.WithoutTombstones() // a removal does not compete with the values of a register
	if len(values.Siblings) < 2 {
		return nil
	}
	_, name, _ = crdt.CutObject(name)
	if part, err := crdt.ParsePart(name); err != nil || part.Kind(kind) != crdt.Register {
		return nil
	}
	winner := values.Winner() // even an expired one hides the older values
	if current := o.Current(by.UnixMilli()).WithoutTombstones(); current.Live() {
		winner = current.Winner()
	}
	if winner.Time.Time().After(by) {
		return nil
	}
	return values.Losers(winner)
}

// hiddenSiblings returns the siblings of a key that no read shows, in the order in which to delete them.
// It may modify o.
type hiddenSiblings func(key string, o causal.Object) []causal.Sibling

// sweepSiblingsIn deletes the hidden siblings of the objects in a range of the store.
func (mr *Runner) sweepSiblingsIn(ctx context.Context, lower, upper []byte, hidden hiddenSiblings) error {
	for lower != nil && ctx.Err() == nil {
		var deletions []replica.Write
		var next []byte
		size := 0
		err := mr.store.Scan(lower, upper, func(key, record []byte) bool {
			if size >= pageBytes {
				next = slices.Clone(key)
				return false
			}
			size += len(key) + len(record)
			o, _ := causal.DecodeObject(record) // a scrub restores the corrupt records
			if k, err := storage.ParseDataKey(key); err == nil {
				for _, s := range hidden(string(k.Key), o) {
					name := replica.Key{Type: string(k.BucketType), Bucket: string(k.Bucket), Key: string(k.Key)}
					deletions = append(deletions, replica.SweepSibling(name, s.Dot))
				}
			}
			return true
		})
		for i := 0; i < len(deletions) && err == nil; i++ {
			_, err = mr.coord.Write(ctx, deletions[i], false)
		}
		if err != nil {
			return err
		}
		mr.AwaitBudget(ctx, size)
		lower = next
	}
	return cancellationError(ctx)
}

// compareWithOwners compares all that the member stores with its owners, except the skipped members.
func (mr *Runner) compareWithOwners(ctx context.Context, skipped []string) error {
	clusterState := mr.node.State()
	hasCopies := len(upkeep.CopyHolders(clusterState)) > 0
	partitions := allPartitions(clusterState)
	errs := make([]error, len(partitions))
	forEachConcurrently(ctx, clusterState.Settings.TransferConcurrency, partitions, func(p ring.PartitionID) {
		owners, compare := clusterState.Ring.Owners(p), mr.compareCopy
		if slices.Contains(owners, mr.self) {
			compare = func(ctx context.Context, pair handoff.Pair) antiEntropyResult { return mr.compare(ctx, pair, "") }
		} else if !hasCopies {
			return
		}
		for _, id := range owners {
			name := clusterState.NameOf(id)
			if id == mr.self || slices.Contains(skipped, name) {
				continue
			}
			c := retryWhileBusy(ctx, func() antiEntropyResult { return compare(ctx, handoff.Pair{Partition: p, Peer: id}) })
			if c.err != nil {
				errs[p] = fmt.Errorf("comparing partition %d with member %s: %w", p, name, c.err)
			}
		}
	})
	return cmp.Or(append(errs, cancellationError(ctx))...)
}

// compareCopy compares this member's copy of the keys with n=all, if it has one, with an owner. It runs
// the session that the owner would run.
func (mr *Runner) compareCopy(ctx context.Context, pair handoff.Pair) antiEntropyResult {
	r, p := mr.node.State().Ring, pair.Partition
	if _, err := mr.AskOwn(ctx, p, replica.Status{}); err != nil && replica.KindOf(err) == replica.KindNotOwner {
		return antiEntropyResult{}
	}
	slot, isOwner := r.SlotOf(p, pair.Peer)
	if !isOwner {
		return antiEntropyResult{err: errors.New("the owners have changed")}
	}
	x := handoff.NewSession(handoff.SessionConfig{
		Partition: p, Self: pair.Peer, Peer: mr.self, SelfSlot: slot, PeerSlot: r.Replicas(),
		Replicas: r.Replicas(), FirstReplicas: r.FirstReplicas(), Leaves: replica.Leaves(r.Partitions()),
		SecondLook: catchUpRecheckAfter, Sending: mr.config.Sending,
	})
	if err := mr.transfers.runAt(ctx, r.Epoch(), p, x); err != nil {
		return antiEntropyResult{busy: x.Busy(), err: err}
	}
	return antiEntropyResult{}
}

// eraseKeyLogs removes the names of changed keys from the key logs of the member's vnodes.
func (mr *Runner) eraseKeyLogs(ctx context.Context) error {
	for _, p := range allPartitions(mr.node.State()) {
		env := replica.Envelope{To: mr.self, Epoch: mr.node.State().Ring.Epoch(), Partition: p, Message: replica.EraseKeyLog{}}
		if _, err := mr.askWithRetries(ctx, env); err != nil && replica.KindOf(err) != replica.KindNotOwner {
			return fmt.Errorf("erasing the key log of partition %d: %w", p, err)
		}
	}
	return nil
}
