package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
)

// The names of the records that a vnode keeps about its partition as a whole. Existing data directories have
// them, so they never change.
const (
	recordSlotStatus = "standing"
	recordIncomplete = "incomplete"
	recordTrees      = "trees"
	recordSparse     = "sparse"
	recordCleared    = "cleared." // and the bucket type
	recordRoots      = "roots"
)

// treeKey is the key of an entry in the hash tree of a class.
func treeKey(id ring.PartitionID, class int, leaf uint32, k replica.Key) []byte {
	return appendTreeKey(nil, id, class, leaf, k)
}

func appendTreeKey(dst []byte, id ring.PartitionID, class int, leaf uint32, k replica.Key) []byte {
	return storage.AppendTreeKey(dst, uint32(id), uint8(class), leaf, []byte(k.Type), []byte(k.Bucket), []byte(k.Key))
}
