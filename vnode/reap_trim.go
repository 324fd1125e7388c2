package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// trim takes the first step of reap for a page of tombstones: it removes the Merkle tree entries of
// those that the seen vector covers. Unlike reap, it suits a vnode that is no owner yet.
func (gc *tombstoneGC) trim(m replica.TrimTrees) (replica.TrimTreesAnswer, error) {
	lower, upper := storage.GraveRange(uint32(gc.id))
	if m.After != (replica.Key{}) {
		lower = storage.Successor(records.GraveKey(gc.id, m.After))
	}
	limit := gc.batch.Limit(records.ShortPage)
	var keys []replica.Key
	gc.batch.Expect(limit, gc.batch.BytesMax)
	if err := gc.batch.Scan(lower, upper, func(key, _ []byte) bool {
		if parsed, err := storage.ParseGraveKey(key); err == nil {
			keys = append(keys, records.KeyOf(parsed))
		}
		return len(keys) < limit
	}); err != nil {
		return replica.TrimTreesAnswer{}, err
	}
	for _, k := range keys {
		gc.objects.prefetchMerge(k)
	}
	if err := gc.batch.Reads.EndReads(); err != nil {
		return replica.TrimTreesAnswer{}, err
	}
	for _, k := range keys {
		if err := gc.trimKey(k); err != nil {
			return replica.TrimTreesAnswer{}, err
		}
	}
	if len(keys) < limit {
		return replica.TrimTreesAnswer{}, nil
	}
	return replica.TrimTreesAnswer{Next: keys[limit-1]}, nil
}

func (gc *tombstoneGC) trimKey(k replica.Key) error {
	s, err := gc.batch.Load(k)
	if records.IsCorrupt(err) {
		return nil
	}
	t, isKnown := gc.view.Types[k.Type]
	// To take a lost record out of the Merkle tree would make its loss look like a deletion.
	if err != nil || !isKnown || len(s.Encoded) == 0 {
		return err
	}
	if gc.counters.AwaitsFolding(k, s.Object) || !gc.view.IsForgettable(k, s.Object, gc.history.Known(k)) {
		return nil
	}
	return gc.objects.beginRemoval(t.Class, s)
}
