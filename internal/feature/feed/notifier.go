package feed

import (
	"github.com/ringd/ringd/internal/feature/feed/wake"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Notifier reports which partitions have changed. It is for callers that read the owners' change
// logs themselves, such as links between sites.
type Notifier struct {
	waits    *ChangeWaiter
	follower *wake.Follower
}

// NewNotifier returns a notifier for all keys of a bucket type. It calls notify when Take has
// something to return. notify must not block, nor use the notifier. The caller has to call
// Close.
func (w *ChangeWaiter) NewNotifier(bucketType string, notify func()) *Notifier {
	n := &Notifier{waits: w}
	w.atHub(func() { n.follower = w.hub.machine.Follow(wake.SubjectOf(bucketType, "", ""), notify) })
	return n
}

// Watch watches a partition at the given owner. The next Take reports the partition as changed.
func (n *Notifier) Watch(p ring.PartitionID, owner ring.MemberID) {
	n.waits.atHub(func() {
		n.follower.Remove(p)
		n.follower.Add(p, replica.Position{Owner: owner})
	})
}

// Take returns the partitions that may have changed since the last call, or whose owner may have failed.
func (n *Notifier) Take() (changed []ring.PartitionID) {
	n.waits.atHub(func() { changed = n.follower.Take() })
	return changed
}

// Close stops the notifications.
func (n *Notifier) Close() { n.waits.atHub(n.follower.Leave) }
