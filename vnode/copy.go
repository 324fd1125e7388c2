package vnode

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Bucket types with n=all are stored on every member. A member that does not own a partition
// therefore holds a *copy* of the partition's n=all keys. A copy is sent every write, and runs
// anti-entropy with the first owner, as if it were one more replica. It answers reads once it has
// all the data. It never coordinates writes, and owners never conclude from its version vector that
// a write was deleted.

// admitToCopy reports whether a vnode that owns no replica slot may handle m, because it holds a
// copy of the n=all bucket types.
func (o *ownership) admitToCopy(m replica.Message) bool {
	isCopy := o.slot.isCopy
	if !isCopy && (!o.hasCopies() || !o.ownsNothing()) {
		return false
	}
	isCopied := func(k replica.Key) bool { return o.view.Types[k.Type].Class == o.view.Classes().Copies() }
	switch m := m.(type) {
	case replica.Store:
		return isCopied(m.Key)
	case replica.Read:
		return isCopy && isCopied(m.Key)
	case replica.Parts:
		return isCopy && isCopied(m.Key)
	case replica.Transfer:
		// After a cancelled handoff, the old owner may still send keys that are not n=all. Refuse them,
		// because nothing would ever remove them.
		return isCopy && !slices.ContainsFunc(m.Items, func(item replica.Item) bool { return !isCopied(item.Key) })
	case replica.BeginSession:
		return true
	case replica.Status, replica.ScanHeads, replica.Reap:
		return isCopy
	default:
		return isCopy && isRepairOrMove(m)
	}
}

// knownWithCopy returns m.Known, merged with this vnode's copy of the key if the write's context names
// single values. A write can only replace such a value if the coordinator holds it, and the client may have
// read it from this copy while no owner answers.
func (pl *writePlanner) knownWithCopy(m replica.Coordinate) ([]byte, error) {
	if !m.Everywhere || !pl.ownership.slot.isCopy || len(m.Write.Context.Own) == 0 {
		return m.Known, nil
	}
	copied, err := pl.batch.LoadWhole(m.Write.Key)
	if records.IsCorrupt(err) { // the write does not depend on the copy
		return m.Known, nil
	}
	if err != nil {
		return nil, err
	}
	known, err := pl.withKnown(history.Fallback, m.Write.Key, copied, m.Known)
	return causal.AppendObject(nil, known), err
}

// hasCopies reports whether there are bucket types with n=all.
func (o *ownership) hasCopies() bool {
	for _, t := range o.view.Types {
		if t.Class == o.view.Classes().Copies() {
			return true
		}
	}
	return false
}

// becomeCopy makes a vnode that is not an owner start storing the bucket types that every member
// stores (n=all). It does so at the vnode's first replicated write or anti-entropy session. An
// error says why the vnode can't handle the request.
func (p *partition) becomeCopy(env *replica.Envelope) error {
	self := p.view.Self
	switch env.Message.(type) {
	case replica.Store:
	case replica.BeginSession:
		if env.From == self {
			return nil // this session only hands a former owner's data to the current owners
		}
	default:
		return nil
	}
	if p.ownership.slot.isCopy || !p.ownership.ownsNothing() || !p.ownership.hasCopies() {
		return nil
	}
	leftovers, err := p.ownership.findLeftovers()
	if err != nil {
		return err
	}
	if leftovers.Any {
		return replica.Errorf(replica.KindNotOwner,
			"member %v no longer owns partition %d, but has not dropped its old data yet", self, p.id)
	}
	if err := p.awaitDrop(); err != nil {
		return err
	}
	p.dropObjects()
	p.ownership.changeSlot(SlotChange{Next: SlotStatus{isCopy: true}})
	p.ownership.becomeIncomplete()
	p.batch.Reads.BeginReads()
	return nil
}
