package pass

import (
	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica"
)

// echoes has hashes of the objects that a cell has lately got from one life of the other end's anchor. Merging them changes
// the log here, and they would be sent back: the anchor's known covers the writes of its fellow owners only after an exchange.
type echoes struct {
	life   uint64
	hashes map[uint64]struct{}
}

// echoesMax bounds the hashes of a cell. It is more than the pages of the log have that can be under way.
const echoesMax = 512

func (e *echoes) add(life uint64, items []replica.Item) {
	items = items[:min(len(items), echoesMax)]
	if e.hashes == nil || life != e.life || len(e.hashes)+len(items) > echoesMax {
		e.life, e.hashes = life, make(map[uint64]struct{})
	}
	for _, item := range items {
		if len(item.Object) > 0 {
			e.hashes[hashOf(item)] = struct{}{}
		}
	}
}

// without returns the items that did not come from the given life.
func (e *echoes) without(life uint64, items []replica.Item) (news []replica.Item) {
	if life != e.life || len(e.hashes) == 0 {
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
