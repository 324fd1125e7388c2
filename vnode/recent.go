package vnode

import (
	"slices"
	"strings"

	"github.com/ringd/ringd/replica"
)

// recentKeys are the keys that have changed since the vnode began to send its objects to a new owner. The comparisons of
// the move try them first, and so need no scan. Nothing else depends on them: the sums decide whether two leaves agree.
type recentKeys struct {
	byLeaf map[leafID][]replica.Key
	bytes  int
}

const (
	// recentBytesMax bounds the memory of recentKeys. That is some 35,000 short keys. Beyond it, the vnode forgets them
	// all, and one comparison scans.
	recentBytesMax = 4 << 20
	// recentKeyBytes is about what a key takes besides its three names.
	recentKeyBytes = 96
)

// noteRecent begins to note the keys that change, if the vnode's slot moves away.
func (p *partition) noteRecent() {
	if t := p.sparse; t != nil && t.recent == nil && p.view.Moves[p.id].From == p.view.Self {
		t.recent = &recentKeys{byLeaf: make(map[leafID][]replica.Key)}
	}
}

// in returns the keys of a leaf. R may be nil.
func (r *recentKeys) in(at leafID) []replica.Key {
	if r == nil {
		return nil
	}
	return r.byLeaf[at]
}

// add notes a key. R may be nil.
func (r *recentKeys) add(at leafID, k replica.Key) {
	if r == nil || slices.Contains(r.byLeaf[at], k) {
		return
	}
	if r.bytes > recentBytesMax {
		clear(r.byLeaf)
		r.bytes = 0
	}
	r.bytes += recentKeyBytes + len(k.Type) + len(k.Bucket) + len(k.Key)
	// The names may be parts of a whole message.
	k = replica.Key{Type: strings.Clone(k.Type), Bucket: strings.Clone(k.Bucket), Key: strings.Clone(k.Key)}
	r.byLeaf[at] = append(r.byLeaf[at], k)
}
