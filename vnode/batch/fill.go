package batch

import "github.com/ringd/ringd/storage"

// Share does what Set does for each of the ops, but copies no value. The ops only set keys, to values that are not nil.
func (b *Writer) Share(sets []storage.Op) {
	b.openBatch()
	b.open.Share(sets)
	for _, op := range sets {
		b.journal.forget(op.Key)
		b.changed[b.stringOf(op.Key)] = op.Value
	}
}

// Offer hands staged tables back to the engine; see storage.Batch.Offer.
func (b *Batcher[Answer]) Offer(tables []storage.Table) {
	if len(tables) > 0 {
		b.openBatch()
		b.open.Offer(tables...)
	}
}
