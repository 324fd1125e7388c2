package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode/internal/records"
)

// restore replaces a corrupt record by the other owners' object. That object may lack
// unacknowledged writes that this vnode had merged. The vnode's version vector would make those
// writes look deleted, so restore clears the vector.
func (p *partition) restore(m replica.Restore) error {
	if err := p.view.CheckType(m.Key.Type); err != nil {
		return err
	}
	p.batch.PrefetchWhole(m.Key)
	p.objects.prefetchMerge(m.Key)
	if err := p.batch.Reads.Check(); err != nil {
		return err
	}
	s, err := p.batch.Load(m.Key)
	hasRecord := err == nil
	if hasRecord {
		_, err = records.ReadValues(p.batch, p.id, m.Key, s.Object)
	}
	if err == nil {
		p.answerAfter(s.DiskKey, replica.RestoreAnswer{Whole: true})
		return nil
	}
	if !records.IsCorrupt(err) {
		return err
	}
	if m.KeepsRecord && hasRecord && m.Object != nil {
		return p.restoreValues(s, m.Object)
	}
	if m.KeepsRecord {
		p.answerNow(replica.RestoreAnswer{Unrestored: &replica.Head{Object: s.Object.Header(), Bad: !hasRecord}})
		return nil
	}
	p.objects.prefetchCorrupt(m.Key)
	if err := p.batch.Reads.EndReads(); err != nil {
		return err
	}
	if err := p.objects.removeCorrupt(m.Key); err != nil {
		return err
	}
	p.loseCorrupt(m.Key)
	if m.Object != nil {
		o, err := causal.DecodeObject(m.Object)
		if err == nil {
			_, err = p.merge(records.StoredObject{Key: m.Key, DiskKey: s.DiskKey}, o, m.Object)
		}
		if err != nil {
			return err
		}
	}
	p.batch.Touch(s.DiskKey)
	p.answerAfter(s.DiskKey, replica.RestoreAnswer{})
	return nil
}

// restoreValues repairs the separately stored large values of s by copying them from another
// owner's encoded object. The main record of s must be intact. restoreValues also merges the other
// owner's object, which may hold a newer write that replaced a missing value.
func (p *partition) restoreValues(s records.StoredObject, encoded []byte) error {
	other, err := decodeSent(encoded)
	if err != nil {
		return err
	}
	for _, sibling := range other.Siblings {
		if !sibling.Apart && isStoredApart(s.Object, sibling.Dot) {
			p.batch.Set(records.ValueKey(p.id, s.Key, sibling.Dot), valueRecord(sibling.Value))
		}
	}
	p.batch.Touch(s.DiskKey)
	if _, err := p.merge(s, other, encoded); err != nil {
		return err
	}
	if s, err = p.batch.LoadAt(s.Key, s.DiskKey); err != nil {
		return err
	}
	_, err = records.ReadValues(p.batch, p.id, s.Key, s.Object)
	if records.IsCorrupt(err) {
		return p.respond(replica.RestoreAnswer{Unrestored: &replica.Head{Object: s.Object.Header()}}, nil)
	}
	return p.respond(replica.RestoreAnswer{}, err)
}
