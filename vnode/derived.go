package vnode

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/changelog"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/tree"
	"github.com/ringd/ringd/vnode/internal/view"
)

// A vnode derives much from its records: hash trees, change logs, secondary indexes, the reap index, the expiry index, and
// the summaries of counters. The first half of this file decides how these follow the change of a record, with one
// function for each kind of change. The second half decides what the vnode forgets when records are gone.
//
// Outside this file, derived data is only repaired (check.go), or cleared of entries that turn out to be outdated (reap.go).

// followSave updates the derived data of a key whose object changes from before to after. Known covers the writes of the
// key that the vnode has merged.
func (p *partition) followSave(k replica.Key, before, after causal.Object, known causal.Vector) error {
	// The log comes first. If an index fails afterwards, a log entry without a change does no harm.
	if changelog.IsNews(before, after) {
		if err := p.logNews(k); err != nil {
			return err
		}
	}
	return p.index(k, before, after, known)
}

// followFill updates the derived data of an object that was bulk-loaded during a handoff (see fill.go). It logs no change,
// because a vnode has no change log before it becomes an owner.
func (p *partition) followFill(k replica.Key, o causal.Object) error {
	return p.index(k, causal.Object{}, o, nil)
}

// index updates all derived data of a changed key, except for the change log.
func (p *partition) index(k replica.Key, before, after causal.Object, known causal.Vector) error {
	t, ok := p.view.Types[k.Type]
	if !ok {
		return fmt.Errorf("bucket type %q is not known", k.Type)
	}
	old, err := p.trees.Counted(t.Class, k, before)
	if err != nil {
		return err
	}
	if err := p.indexes.Change(k, t.Indexes, before, after); err != nil {
		return err
	}
	p.trees.Change(t.Class, k, old, tree.Entry{Counts: !p.view.IsForgettable(k, after, known), Version: after.Digest(), IsLive: after.Live()})
	isKept := !needsNoRecord(after, known)
	p.counters.update(k, before, after, len(before.Context) > 0, isKept)
	hadGrave, hasGrave := p.needsReaping(k, before), p.needsReaping(k, after) && isKept
	switch {
	case hasGrave && !hadGrave:
		p.batch.Set(records.GraveKey(p.id, k), nil)
	case hadGrave && !hasGrave:
		p.batch.Delete(records.GraveKey(p.id, k))
	}
	p.changeExpiry(k, lastExpiry(before), lastExpiry(after))
	return nil
}

// mayOverwriteUnread reports whether the records of a bucket type may be replaced without being read. They may not if updating
// their derived data needs the old object.
func mayOverwriteUnread(t view.Type) bool {
	return !t.IsCounter && !t.IsStrict && len(t.Indexes) == 0
}

// followOverwrite updates the derived data of a key whose record is replaced without being read (see unread.go). Both
// objects have values. Digest is that of the new object. After an error, the caller must leave the record as it is.
func (p *partition) followOverwrite(k replica.Key, before replica.Predecessor, after causal.Object, digest uint64) error {
	if err := p.logNews(k); err != nil {
		return err
	}
	p.trees.Change(p.view.Types[k.Type].Class, k, tree.Live(before.Digest), tree.Live(digest))
	p.changeExpiry(k, before.Expiry, lastExpiry(after))
	return nil
}

// beginRemoval takes a deleted key, or a folded increment, out of its hash tree. The record of a deleted key may stay for
// much longer (see reap).
func (p *partition) beginRemoval(class int, s records.Stored) error {
	if !s.Object.Live() {
		return p.trees.Remove(class, s.Key)
	}
	p.trees.Change(class, s.Key, tree.Live(s.Object.Digest()), tree.Entry{})
	return nil
}

// followRemoval updates the remaining derived data of a record that is removed after beginRemoval.
func (p *partition) followRemoval(s records.Stored) {
	p.counters.update(s.Key, s.Object, causal.Object{}, true, false)
	p.batch.Delete(records.GraveKey(p.id, s.Key))
}

// followDamagedRemoval updates the derived data of a corrupt record that is removed. The key's entries in the expiry index
// and in the secondary indexes stay, because finding them would need the record's contents.
func (p *partition) followDamagedRemoval(k replica.Key) error {
	if class := p.view.Types[k.Type].Class; class > 0 {
		if err := p.trees.RemoveDamaged(class, k); err != nil {
			return err
		}
	}
	p.batch.Delete(records.GraveKey(p.id, k))
	return nil
}

// logNews adds a changed key to the change log, if its bucket type has a feed, and wakes the readers of that feed.
func (p *partition) logNews(k replica.Key) error {
	if !p.view.Types[k.Type].Feed.IsOn() {
		return nil
	}
	p.x.touch(p.id, k) // wake the feed's readers even if this vnode has no log, so that they move on to another owner
	l, err := p.changeLog(k.Type)
	if l == nil {
		return err
	}
	return l.Append(k)
}

// retell makes the vnode send a key to all linked sites again, because they may still have a value that was deleted here
// without a tombstone. An object is never sent to a site that already knows its whole context. So if the key has siblings,
// retell adds a new dot to the context.
func (p *partition) retell(k replica.Key) error {
	s, err := p.load(k)
	if after := s.Object; err == nil && len(after.Siblings) > 0 {
		after.Context = after.Context.With(p.history.NextDot(history.Owner, p.view.Types[k.Type].Class))
		err = p.save(s, after, nil)
	}
	if err != nil {
		return err
	}
	return p.logNews(k)
}

// changeExpiry moves the entry of a key in the expiry index. Old and next are results of lastExpiry.
func (p *partition) changeExpiry(k replica.Key, old, next int64) {
	if old == next {
		return
	}
	if old > 0 {
		p.batch.Delete(records.ExpiryKey(p.id, old, k))
	}
	if next > 0 {
		p.batch.Set(records.ExpiryKey(p.id, next, k), nil)
	}
}

// loseData makes the vnode forget which writes it has merged, because some of its records are gone. If it still counted the
// lost writes as merged, it would take them for deleted, and reject them when other owners send them again. The vnode keeps
// its Paxos promises for strict (linearizable) keys.
func (p *partition) loseData() {
	p.history.RetireActors()
	promises := p.history.Seen().Promises()
	refutedDropped := p.ownership.refutesDropped()
	p.ownership.beginLife(p.x.config.Random())
	p.exchange = exchange{}
	p.forgetSeen()
	p.history.AddSeen(promises)
	p.counters.forget()
	p.strict.forgetCampaigns()
	p.x.versions.Drop(uint32(p.id)) // the table of versions may still list records that the disk has lost
	p.indexes.Reset()
	if p.ownership.slot.isCopy || refutedDropped {
		p.ownership.becomeIncomplete()
	}
}

// loseDamaged is called after k's corrupt record was removed. It lets the vnode accept k from the other owners again.
func (p *partition) loseDamaged(k replica.Key) {
	p.loseData()
	if p.ownership.isSoleOwner(p.view.Types[k.Type]) {
		p.ownership.becomeIncomplete()
	}
}

// loseRecords reports that the disk has lost the records of the given keys, and makes the vnode accept their writes again.
func (p *partition) loseRecords(class int, lost []replica.Key) {
	if detail := tree.MissingRecords(int64(len(lost))); p.trees.IsSparse() {
		p.distrustTrees(&tree.Loss{Detail: detail})
	} else {
		p.notice(NoticeReadFailed, detail)
		p.loseData()
	}
	// A vnode that has lost a strict (linearizable) key must not vote in Paxos until it has the key's state back.
	if slices.ContainsFunc(lost, func(k replica.Key) bool {
		t := p.view.Types[k.Type]
		return t.IsStrict && len(p.view.OwnersOf(p.id, class)) > 1 || p.ownership.isSoleOwner(t)
	}) {
		p.ownership.becomeIncomplete()
	}
}

// actOnLoss takes an error that may come from the trees. If it is a tree.Loss, actOnLoss calls distrustTrees, and returns the
// loss's Refusal, which may be nil. It returns any other error as it is.
func (p *partition) actOnLoss(err error) error {
	loss, ok := errors.AsType[*tree.Loss](err)
	if !ok {
		return err
	}
	p.distrustTrees(loss)
	return loss.Refusal
}

// distrustTrees is called when hash trees that have no entry per key (sparse trees) contradict the stored records. The vnode
// can't tell which keys are affected, so it forgets which writes it has merged, and builds the trees anew.
func (p *partition) distrustTrees(loss *tree.Loss) {
	p.notice(NoticeReadFailed, loss.Detail)
	p.loseData()
	if loss.MayLackVotes && (p.ownership.strictOwners() > 1 || p.ownership.isSoleOwnerOfAny()) {
		p.ownership.becomeIncomplete()
	}
	p.x.cache.Clear() // otherwise a comparison with another owner would find a lost record in the cache, and not repair it
	p.trees.Discard()
}

// dropObjects removes all objects with their derived data, and then does what resetOwner does. Hints stay.
func (p *partition) dropObjects() {
	for _, r := range storage.HeldRanges(uint32(p.id)) {
		p.batch.Clear(r.Lower, r.Upper)
	}
	p.trees.Empty()
	p.counters.forget()
	p.resetOwner()
}

// resetOwner makes the vnode forget the status of its slot, what it has learned of the other owners, and which writes it
// has merged. The objects stay, and so does the data that is derived from them.
func (p *partition) resetOwner() {
	p.ownership.reset()
	p.ownership.beginLife(p.x.config.Random())
	p.exchange, p.reindexFrom = exchange{}, nil
	p.history.ForgetPeers()
	p.strict.forgetCampaigns()
	p.forgetSeen()
}

// forgetSurplus removes the derived data of keys that the vnode no longer replicates, because its slot lies beyond their
// bucket type's n. Call it after their records were dropped (see surplus.go).
func (p *partition) forgetSurplus() {
	slot, classes := p.ownership.role().Slot, p.view.Classes()
	for class := 1; class <= classes.Count(); class++ {
		if !classes.Holds(slot, class) {
			p.trees.Drop(class)
		}
	}
	p.counters.forget()
	// Stop counting the dropped writes as merged. They would look deleted if a recovery gave the vnode its former slot back.
	seen := classes.SeenAt(slot, p.history.Seen())
	imported := classes.ImportsAt(slot, p.history.Imported())
	p.forgetSeen()
	p.history.AddSeen(seen)
	p.addImported(imported...)
}

// forgetType removes what is left of a deleted bucket type after its last object was removed.
func (p *partition) forgetType(name string) {
	for _, r := range storage.TypeRanges(uint32(p.id), []byte(name)) {
		p.batch.Clear(r.Lower, r.Upper)
	}
	p.logs.Drop(name)
	p.history.ForgetImported(func(in replica.Imported) bool { return in.Type == name })
	p.strict.forgetCampaignsOf(name)
	p.counters.forget()
	p.history.ForgetPasts()
}

// forgetSeen makes the vnode forget which writes it has merged as an owner (the vector seen). It also drops the change logs,
// because a log may only list writes that this vector covers.
func (p *partition) forgetSeen() {
	p.history.ForgetImported(func(replica.Imported) bool { return true })
	p.logs.DropAll()
	p.history.Forget(history.Owner)
}

// loseSeen deals with a corrupt record of the vector seen. An empty vector mostly does no harm: the vnode just merges writes
// again. But it also held Paxos promises and the marks of bucket drops, which the vnode must get back from other owners.
func (p *partition) loseSeen(as history.Side) {
	p.logs.DropAll()
	if as == history.Owner && (p.ownership.strictOwners() > 1 || p.ownership.mayRefuteDropped()) {
		p.ownership.becomeIncomplete()
	}
}

// loseActor deals with the corrupt record of an actor. The vnode can take a new actor, but its vector seen may no longer
// cover the writes of the former actor.
func (p *partition) loseActor(as history.Side, class int) {
	p.logs.DropAll()
	p.history.DeleteActor(as, class)
	if as == history.Owner && p.ownership.refutesDropped() {
		p.ownership.becomeIncomplete()
	}
}
