package vnode

import (
	"strings"

	"github.com/ringd/ringd/crdt"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/sortkey"
)

// touch wakes the readers that follow a key. It need not wait for the disk, because the answers to their requests do.
func (x *Executor) touch(id ring.PartitionID, k replica.Key) {
	if t := x.types[k.Type]; t.feed.IsOn() {
		x.touched = append(x.touched, replica.Touched{Partition: id, Type: k.Type, Bucket: k.Bucket, Collection: t.collectionOf(k.Key)})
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

// collectionOf returns the collection of a stored key, in the form of replica.Changes.Collection.
func (t bucketType) collectionOf(key string) string {
	if t.separator == "" {
		return ""
	}
	if t.hasParts {
		key, _, _ = crdt.CutObject(key) // the key was checked when it was written
	}
	return ring.Collection(key, t.separator) + t.separator
}

// prefixOf returns bytes with which all stored keys of a collection begin. They lack the separator, because the
// collection's name alone is one of its keys.
func (t bucketType) prefixOf(collection string) []byte {
	name := []byte(strings.TrimSuffix(collection, t.separator))
	if t.hasParts {
		return sortkey.AppendPrefix(nil, name)
	}
	return name
}
