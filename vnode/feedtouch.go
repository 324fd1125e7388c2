package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// touch wakes the readers that follow a key. It need not wait for the disk, because the answers to their requests do.
func (x *Executor) touch(id ring.PartitionID, k replica.Key) {
	if t := x.view.Types[k.Type]; t.Feed.IsOn() {
		x.touched = append(x.touched, replica.Touched{Partition: id, Type: k.Type, Bucket: k.Bucket, Collection: t.CollectionOf(k.Key)})
	}
}

// touchRefused wakes the readers of a key whose write the vnode refuses. If the vnode no longer serves, because its disk has
// failed or its slot moves away, it refuses them too, and they go on at another owner.
func (x *Executor) touchRefused(env *replica.Envelope) {
	k, ok := keyToLoad(env.Message)
	if _, isRead := env.Message.(replica.Read); ok && !isRead {
		x.touch(env.Partition, k)
	}
}
