package vnode

import (
	"bytes"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
)

// A move brings its objects in the order of their keys, mostly into a range where the vnode has nothing. The vnode
// tells the engine so (storage.Batch.Fill). A crash may then leave these objects without the rest of their batch:
// their index entries, and the move's cursor (the last key received). No comparison would ever find an object that has
// no entry in the hash tree. So a vnode only fills ranges after its cursor. When the vnode is loaded, it writes the
// index entries of all objects after the cursor.

// afterCursor returns the range of the records after the last key that the move has brought so far.
func (p *partition) afterCursor() (lower, upper []byte) {
	return p.recordsAfter(p.slot.hasKeys, p.slot.lastKey)
}

func (p *partition) isAfterCursor(k replica.Key) bool {
	lower, _ := p.afterCursor()
	return bytes.Compare(dataKey(p.id, k), lower) >= 0
}

// advanceCursor notes that a move has brought the keys up to k. The cursor never goes back, even if messages
// overtake each other.
func (p *partition) advanceCursor(k replica.Key) {
	if p.isAfterCursor(k) {
		p.slot.hasKeys, p.slot.lastKey = true, k
		p.saveSlot()
	}
}

// fill tells the engine that the batch fills the range from first to last, in which the vnode has no object. It does
// so only for a range after the cursor of a move that began without objects, because indexFilled checks no others.
func (p *partition) fill(first, last replica.Key) {
	if !p.slot.isFilling() || !p.isAfterCursor(first) {
		return
	}
	records := storage.Range{Lower: dataKey(p.id, first), Upper: storage.Successor(dataKey(p.id, last))}
	var values storage.Range
	values.Lower, _ = valueRange(p.id, first)
	_, values.Upper = valueRange(p.id, last)
	p.batch.Fill(records, values)
}

// indexFilled gives the objects after the cursor their index entries. There are few of them: they came with
// the batch that a crash interrupted, or with comparisons after the move had sent its last key.
func (p *partition) indexFilled() error {
	if !p.slot.isFilling() {
		return nil
	}
	for from, _ := p.afterCursor(); from != nil; {
		var err error
		if from, err = p.indexPage(from, p.asOwner.merged()); err != nil {
			return err
		}
	}
	return nil
}
