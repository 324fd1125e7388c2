package pass

import (
	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica"
)

// echoFilter prevents objects from being sent back to the remote vnode that they came from. It
// holds hashes of the objects recently received from that vnode, during one of its incarnations.
//
// Merging a received object adds it to the local change log. The remote vnode's version vectors
// don't always filter it out, because they cover writes coordinated by other owners only after
// anti-entropy.
type echoFilter struct {
	incarnation uint64
	hashes      map[uint64]struct{}
}

// echoesMax is the maximum number of hashes in an echoFilter. It exceeds the number of objects in
// the pages of changes that can be in flight.
const echoesMax = 512

func (e *echoFilter) add(incarnation uint64, items []replica.Item) {
	items = items[:min(len(items), echoesMax)]
	if e.hashes == nil || incarnation != e.incarnation || len(e.hashes)+len(items) > echoesMax {
		e.incarnation = incarnation
		e.hashes = make(map[uint64]struct{})
	}
	for _, item := range items {
		if len(item.Object) > 0 {
			e.hashes[hashOf(item)] = struct{}{}
		}
	}
}

// without returns items, minus those that were received from the remote vnode identified by
// incarnation.
func (e *echoFilter) without(incarnation uint64, items []replica.Item) (news []replica.Item) {
	if incarnation != e.incarnation || len(e.hashes) == 0 {
		return items
	}
	for _, item := range items {
		hash := hashOf(item)
		if _, isEcho := e.hashes[hash]; !isEcho {
			news = append(news, item)
		}
		delete(e.hashes, hash)
	}
	return news
}

func hashOf(item replica.Item) uint64 {
	var d xxhash.Digest
	d.ResetWithSeed(uint64(len(item.Key.Bucket))<<32 | uint64(len(item.Key.Key)))
	_, _ = d.WriteString(item.Key.Bucket)
	_, _ = d.WriteString(item.Key.Key)
	_, _ = d.Write(item.Object)
	return d.Sum64()
}
