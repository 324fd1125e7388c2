package vnode

import (
	"maps"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
)

// A bucket type with n replicas is stored by the first n owners (slots) of a partition. So a member
// that moves further back in the list of owners may have keys that it should no longer store. These
// keys are its *surplus*. The member hands them to their owners (package upkeep), and then has the
// vnode drop them.

// surplusTypes returns the sorted names of the bucket types that this owner should not store,
// because it is not among their first n owners. It returns none if the member is not an owner.
func (o *ownership) surplusTypes() []string {
	role, types := o.role(), o.view.Types
	return slices.DeleteFunc(slices.Sorted(maps.Keys(types)), func(name string) bool {
		return !role.IsOwner || o.view.Classes().Holds(role.Slot, types[name].Class)
	})
}

// checkNoSurplus returns an error if an item has a bucket type that this member's replica slot does
// not store. An anti-entropy session that began while the member had another slot can send such an
// item. If the item were stored after dropSurplus ran, it would stay forever.
func (o *ownership) checkNoSurplus(items []replica.Item) error {
	surplus := o.surplusTypes()
	for _, item := range items {
		if slices.Contains(surplus, item.Key.Type) {
			return replica.Errorf(replica.KindNotOwner,
				"transfer refused: member %v's replica of partition %d is not meant to store bucket type %q",
				o.view.Self, o.id, item.Key.Type)
		}
	}
	return nil
}

// surplus answers whether the vnode stores keys for which it is not among the first n owners.
func (p *partition) surplus() error {
	found, err := p.hasSurplus()
	if err == nil {
		p.answerAfterAll(replica.SurplusAnswer{Any: found})
	}
	return err
}

func (p *partition) hasSurplus() (bool, error) {
	for _, name := range p.ownership.surplusTypes() {
		if found, err := p.batch.HasAny(storage.TypeRange(uint32(p.id), []byte(name))); found || err != nil {
			return found, err
		}
	}
	return false, nil
}

// dropSurplus removes the keys for which the vnode is not among the first n owners. Their entries
// in the expiry index stay until they are due (see partition.expired).
func (p *partition) dropSurplus(m replica.DropSurplus) error {
	if changed := p.view.Ring.OwnersChanged(p.id); changed != m.OwnersChanged {
		return replica.Errorf(replica.KindAborted,
			"outdated request to drop keys that belong to other owners: the owners of partition %d changed in ring %v",
			p.id, changed)
	}
	for _, name := range p.ownership.surplusTypes() {
		for _, r := range storage.TypeRanges(uint32(p.id), []byte(name)) {
			p.batch.DeleteRange(r.Lower, r.Upper)
		}
	}
	p.forgetSurplus()
	p.answerAfterAll(replica.DropSurplusAnswer{})
	return nil
}
