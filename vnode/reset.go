package vnode

import (
	"errors"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/tree"
)

// This file resets the vnode's components when records are lost or dropped. Such an event concerns
// nearly all of them, and the order of the resets matters.

// loseData makes the vnode forget which writes it has merged, because some of its records are gone.
// If it still counted the lost writes as merged, it would take them for deleted, and reject them
// when other owners send them again. The vnode keeps its Paxos promises for strict (linearizable)
// keys.
func (p *partition) loseData() {
	p.history.RetireActors()
	promises := p.history.Seen().Promises()
	refutedDropped := p.ownership.refutesDropped()
	p.ownership.beginIncarnation(p.x.config.Random())
	p.session = antiEntropySession{}
	p.forgetSeen()
	p.history.AddSeen(promises)
	p.counters.Forget()
	p.strict.forgetCampaigns()
	p.x.versions.Drop(uint32(p.id)) // the in-memory table of object versions may still list the lost records
	p.indexes.Reset()
	if p.ownership.slot.isCopy || refutedDropped {
		p.ownership.becomeIncomplete()
	}
}

// loseCorrupt is called after k's corrupt record was removed. It lets the vnode accept k from the other owners again.
func (p *partition) loseCorrupt(k replica.Key) {
	seenBeforeLoss := p.ownership.lost.seen
	p.loseData()
	key := records.DataKey(p.id, k)
	p.ownership.loseMore(seenBeforeLoss, storage.Range{Lower: key, Upper: storage.Successor(key)})
	if p.ownership.isSoleOwner(p.view.Types[k.Type]) {
		p.ownership.becomeIncomplete()
	}
}

// loseSuspect makes the vnode treat the writes in s as lost, not as deleted. Call it after removing
// s as a record that disk corruption may have resurrected (see suspects.go). A hinted handoff may
// have delivered one of these writes again before the removal. The vnode no longer stores that
// write, so it must not count it as merged, now or when the handoff ends.
func (p *partition) loseSuspect(s records.StoredObject) {
	p.ownership.beginIncarnation(p.x.config.Random())
	known := p.history.Known(s.Key)
	if slices.ContainsFunc(s.Object.Context, func(e causal.Entry) bool { return known.Get(e.Actor) > 0 }) {
		p.loseCorrupt(s.Key)
	}
}

// loseRecords reports that the disk has lost the records of the given keys, and makes the vnode
// accept their writes again.
func (p *partition) loseRecords(class int, lost []replica.Key) {
	if detail := tree.MissingRecords(int64(len(lost))); p.trees.IsSparse() {
		p.distrustTrees(&tree.DataLossError{Detail: detail})
	} else {
		p.notice(NoticeReadFailed, detail)
		p.loseData()
	}
	// A vnode that has lost a strict (linearizable) key must not vote in Paxos until it has the key's state back.
	if slices.ContainsFunc(lost, func(k replica.Key) bool {
		t := p.view.Types[k.Type]
		isReplicatedStrict := t.IsStrict && len(p.view.OwnersOf(p.id, class)) > 1
		return isReplicatedStrict || p.ownership.isSoleOwner(t)
	}) {
		p.ownership.becomeIncomplete()
	}
}

// actOnLoss handles an error of the Merkle trees. If the error reports lost records (tree.DataLossError),
// actOnLoss rebuilds the trees, and returns the error for the current request, or nil if the
// request can go on. It returns other errors unchanged.
func (p *partition) actOnLoss(err error) error {
	loss, ok := errors.AsType[*tree.DataLossError](err)
	if !ok {
		return err
	}
	p.distrustTrees(loss)
	return loss.Refusal
}

// distrustTrees rebuilds Merkle trees that contradict the stored records. These trees store only
// hashes of key ranges, so the vnode can't tell which keys it has lost. It therefore forgets which
// writes it has merged, so that other owners can resend any of them.
func (p *partition) distrustTrees(loss *tree.DataLossError) {
	p.notice(NoticeReadFailed, loss.Detail)
	p.loseData()
	if loss.MayLackVotes && (p.ownership.strictOwners() > 1 || p.ownership.isSoleOwnerOfAny()) {
		p.ownership.becomeIncomplete()
	}
	// Clear the cache, or anti-entropy would find a lost record there and not repair it on disk.
	p.x.cache.Clear()
	p.trees.Discard()
}

// dropObjects removes all objects with their derived data, and then calls resetOwner. Hints stay.
func (p *partition) dropObjects() {
	for _, r := range storage.HeldRanges(uint32(p.id)) {
		p.batch.Clear(r.Lower, r.Upper)
	}
	p.trees.Empty()
	p.indexes.Empty()
	p.counters.Forget()
	p.resetOwner()
}

// resetOwner makes the vnode forget the status of its replica slot, what it has learned of the other
// owners, and which writes it has merged. The objects stay, and so does the data that is derived
// from them.
func (p *partition) resetOwner() {
	p.ownership.reset()
	p.ownership.beginIncarnation(p.x.config.Random())
	p.session = antiEntropySession{}
	p.objects.restartReindex()
	p.history.ForgetPeers()
	p.strict.forgetCampaigns()
	p.forgetSeen()
}

// forgetSurplus removes the derived data of keys that the vnode no longer replicates, because it is
// not among the first n owners for their bucket type. Call it after their records were dropped (see
// surplus.go).
func (p *partition) forgetSurplus() {
	for _, name := range p.ownership.surplusTypes() {
		p.indexes.EmptyType(name)
	}
	slot, classes := p.ownership.role().Slot, p.view.Classes()
	for class := 1; class <= classes.Count(); class++ {
		if !classes.Holds(slot, class) {
			p.trees.Drop(class)
		}
	}
	p.counters.Forget()
	// Forget that the dropped writes were merged. If the vnode replicates those keys again, it
	// would otherwise take them for deleted.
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
	p.counters.Forget()
	p.history.ForgetPasts()
}

// forgetSeen makes the vnode forget which writes it has merged as an owner. It also drops the
// change logs, because a log may only list writes that the vnode knows to be merged.
func (p *partition) forgetSeen() {
	p.history.ForgetImported(func(replica.Imported) bool { return true })
	p.logs.DropAll()
	p.history.Forget(history.Owner)
	p.ownership.loseMore(nil)
}

// loseSeen is called when the vnode's version vector is corrupt on disk. Usually that is harmless,
// because the vnode can merge writes again. But the vector also records Paxos promises and bucket
// drops. If those may be needed, the vnode is marked incomplete until it has them back.
func (p *partition) loseSeen(as history.VnodeRole) {
	p.logs.DropAll()
	if as == history.Owner && (p.ownership.strictOwners() > 1 || p.ownership.mayRefuteDropped()) {
		p.ownership.becomeIncomplete()
	}
}

// loseActor discards a corrupt record of the vnode's actor ID. The vnode's version vector may now
// lack that actor's writes. That matters if another owner may have missed the drop of a bucket,
// because only the vector shows that the bucket's values are deleted. In that case the vnode is
// marked incomplete until anti-entropy has repaired it.
func (p *partition) loseActor(as history.VnodeRole, class int) {
	p.logs.DropAll()
	p.history.DeleteActor(as, class)
	if as == history.Owner && p.ownership.refutesDropped() {
		p.ownership.becomeIncomplete()
	}
}
