package vnode

import (
	"bytes"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// When a replica slot moves to this member, the objects arrive in key order, mostly in a range
// where the vnode has nothing. The vnode *fills* such a range: it bulk-loads it with
// storage.Batch.Fill, which is fast but not atomic. A crash may keep the objects but lose the
// updates to the indexes, the Merkle trees and the *cursor* (the last key received). No
// anti-entropy session would find these objects. So the vnode fills only ranges after the cursor,
// and at its next start it indexes all objects after the cursor.

// afterCursor returns the range of storage keys after the last key received in the current handoff.
func (o *ownership) afterCursor() (lower, upper []byte) {
	return o.batch.After(o.slot.hasKeys, o.slot.lastKey)
}

func (o *ownership) isAfterCursor(k replica.Key) bool {
	lower, _ := o.afterCursor()
	return bytes.Compare(records.DataKey(o.id, k), lower) >= 0
}

// advanceCursor records that the current handoff has delivered all keys up to k. The cursor never
// moves backwards, even if messages are reordered.
func (o *ownership) advanceCursor(k replica.Key) {
	if o.isAfterCursor(k) {
		o.slot.hasKeys = true
		o.slot.lastKey = k
		o.saveSlot()
	}
}

// fill bulk-loads the objects of a moving replica slot and answers the request, if the vnode has
// nothing to merge them with. It reports whether it did so.
func (p *partition) fill(m replica.Transfer) (bool, error) {
	if m.Move == 0 || len(m.Items) == 0 || !p.mayFill(m.Items[0].Key) {
		return false, nil
	}
	first, last := m.Items[0].Key, m.Items[len(m.Items)-1].Key
	objects := storage.Range{Lower: records.DataKey(p.id, first), Upper: storage.Successor(records.DataKey(p.id, last))}
	if found, err := p.batch.HasAny(objects.Lower, objects.Upper); found || err != nil {
		return false, err
	}
	f, err := await(p, func() *bulkLoadTask {
		return &bulkLoadTask{id: p.id, inlineBytes: p.x.config.InlineBytes, items: m.Items}
	})
	if err != nil || !f.isValid {
		return false, err
	}
	if err := p.batch.Reads.EndReads(); err != nil {
		return false, err
	}
	var values storage.Range
	values.Lower, _ = records.ValueRange(p.id, first)
	_, values.Upper = records.ValueRange(p.id, last)
	p.batch.Fill(objects, values)
	if err := p.storeBulkLoad(f); err != nil {
		return false, err
	}
	p.ownership.advanceCursor(last)
	p.answerAfterAll(replica.TransferAnswer{Changed: len(f.records)})
	return true, nil
}

// mayFill reports whether the vnode may bulk-load a range that begins with k. That requires:
//   - The vnode had no objects when the handoff began, and k follows the last key received. A crash
//     may leave bulk-loaded objects unindexed, and indexFilled looks for them only after that key.
//   - The vnode's version vector is empty, as it is until the handoff's first anti-entropy session.
//     A bulk load ignores the vector, so it could otherwise bring back deleted values.
func (p *partition) mayFill(k replica.Key) bool {
	slot := &p.ownership.slot
	if !slot.isFilling() || !p.ownership.isAfterCursor(k) {
		return false
	}
	hasMerged := len(p.history.Seen()) > 0 || len(p.history.Imported()) > 0
	return !hasMerged && p.view.CheckSpace(false) == nil
}

// storeBulkLoad adds the bulk-loaded objects of f to the open batch, and updates their derived data.
func (p *partition) storeBulkLoad(f *bulkLoadTask) error {
	for i, o := range f.objects {
		p.history.CheckDots(o.Context)
		if err := p.followFill(f.keys[i], o); err != nil {
			return err
		}
		p.batch.Touch(f.records[i].Key)
	}
	p.batch.Share(f.records)
	p.batch.Share(f.values)
	return nil
}

// indexFilled indexes the objects after the last key that an incoming handoff has recorded as
// received, since a crash may have lost their index entries. There are few: those of the
// interrupted batch, and those that anti-entropy added after the handoff had sent its last key.
func (p *partition) indexFilled() error {
	if !p.ownership.slot.isFilling() {
		return nil
	}
	for from, _ := p.ownership.afterCursor(); from != nil; {
		var err error
		if from, err = p.indexPage(from, p.history.Seen()); err != nil {
			return err
		}
	}
	return nil
}
