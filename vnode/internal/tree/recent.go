package tree

import (
	"slices"
	"strings"

	"github.com/ringd/ringd/replica"
)

// recentKeys are the keys that have changed since the vnode began to send its objects to a new owner. The comparisons of
// the move try these keys first, which usually spares a scan. A missing key does no harm, because the sums decide whether
// two leaves agree.
type recentKeys struct {
	byLeaf map[leafID][]replica.Key
	bytes  int
}

const (
	// recentBytesMax bounds the memory of recentKeys. That is room for some 35,000 short keys. Beyond it, the vnode
	// forgets all of them, and the next comparison needs a scan.
	recentBytesMax = 4 << 20
	// recentKeyBytes estimates the memory that a key needs in addition to its three strings.
	recentKeyBytes = 96
)

// NoteRecent begins to remember the keys that change, if the vnode's slot is moving to another member.
func (t *Trees) NoteRecent() {
	if sp := t.sparse; sp != nil && sp.recent == nil && t.view.Moves[t.batch.ID].From == t.view.Self {
		sp.recent = &recentKeys{byLeaf: make(map[leafID][]replica.Key)}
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
	// The strings are copied, because they might keep a whole message in memory.
	k = replica.Key{Type: strings.Clone(k.Type), Bucket: strings.Clone(k.Bucket), Key: strings.Clone(k.Key)}
	r.byLeaf[at] = append(r.byLeaf[at], k)
}
