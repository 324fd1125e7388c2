package vnode

import (
	"strconv"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
)

// The names of the records that a vnode keeps about its partition as a whole. Existing data directories have
// them, so they never change.
const (
	recordSeen          = "seen"
	recordImported      = "imported"
	recordFallbackSeen  = "lent"
	recordActor         = "actor." // and the class
	recordFallbackActor = "lent."  // and the class
	recordSlotStatus    = "standing"
	recordIncomplete    = "incomplete"
	recordClosed        = "closed"
	recordHintTotals    = "hints"
	recordHintChecksum  = "hints.crc"
	recordTrees         = "trees"
	recordSparse        = "sparse"
	recordIndexes       = "indexes"
	recordCleared       = "cleared." // and the bucket type
	recordRoots         = "roots"
)

// partitionKey is the key of a record about a partition as a whole.
func partitionKey(id ring.PartitionID, record string) []byte {
	return storage.AppendPartitionMetaKey(make([]byte, 0, 16), uint32(id), record)
}

// actorKey is the key of the record of h's actor for a class.
func (h *history) actorKey(id ring.PartitionID, class int) []byte {
	record := recordActor
	if h.isFallback {
		record = recordFallbackActor
	}
	return partitionKey(id, record+strconv.Itoa(class))
}

// seenKey is the key of the record of h.seen.
func (h *history) seenKey(id ring.PartitionID) []byte {
	if h.isFallback {
		return partitionKey(id, recordFallbackSeen)
	}
	return partitionKey(id, recordSeen)
}

// dataKey is the key of an object.
func dataKey(id ring.PartitionID, k replica.Key) []byte { return appendDataKey(nil, id, k) }

// diskKey is dataKey for a key that is needed only until the open batch is durable.
func (p *partition) diskKey(k replica.Key) []byte {
	var space [128]byte // no allocation for most keys
	return p.batch.Copy(appendDataKey(space[:0], p.id, k))
}

func appendDataKey(dst []byte, id ring.PartitionID, k replica.Key) []byte {
	return storage.AppendDataKey(dst, uint32(id), []byte(k.Type), []byte(k.Bucket), []byte(k.Key))
}

func parseDataKey(key []byte) (replica.Key, error) {
	parsed, err := storage.ParseDataKey(key)
	return keyOf(parsed), err
}

func keyOf(k storage.DataKey) replica.Key {
	return replica.Key{Type: string(k.BucketType), Bucket: string(k.Bucket), Key: string(k.Key)}
}

// valueKey is the key of a value that is stored apart from its object.
func valueKey(id ring.PartitionID, k replica.Key, d causal.Dot) []byte {
	return storage.AppendValueKey(nil, uint32(id), []byte(k.Type), []byte(k.Bucket), []byte(k.Key), uint64(d.Actor), d.Counter)
}

// hintKey is the key of k's hint for the owner of a slot.
func hintKey(id ring.PartitionID, slot int, k replica.Key) []byte {
	return storage.AppendHintKey(nil, uint32(id), uint8(slot), []byte(k.Type), []byte(k.Bucket), []byte(k.Key))
}

// hintsKey is a made-up key under which the durability of all hints for k is tracked. Nothing is stored there.
func hintsKey(id ring.PartitionID, k replica.Key) []byte { return hintKey(id, 255, k) }

// treeKey is the key of an entry in the hash tree of a class.
func treeKey(id ring.PartitionID, class int, leaf uint32, k replica.Key) []byte {
	return appendTreeKey(nil, id, class, leaf, k)
}

func appendTreeKey(dst []byte, id ring.PartitionID, class int, leaf uint32, k replica.Key) []byte {
	return storage.AppendTreeKey(dst, uint32(id), uint8(class), leaf, []byte(k.Type), []byte(k.Bucket), []byte(k.Key))
}

// graveKey is the key of k's entry in the reap index, which package storage calls a grave. The index lists the keys
// that reap has to visit: deleted keys and exactly-once increments.
func graveKey(id ring.PartitionID, k replica.Key) []byte {
	return storage.AppendGraveKey(nil, uint32(id), []byte(k.Type), []byte(k.Bucket), []byte(k.Key))
}

// expiryKey is the key of k's entry in the expiry index. Millis is when k's last value expires, in Unix milliseconds.
func expiryKey(id ring.PartitionID, millis int64, k replica.Key) []byte {
	return storage.AppendExpiryKey(nil, uint32(id), millis, []byte(k.Type), []byte(k.Bucket), []byte(k.Key))
}

// valueRange returns the range of the values that are stored apart from the record of k.
func valueRange(id ring.PartitionID, k replica.Key) (lower, upper []byte) {
	return storage.ValueRange(uint32(id), []byte(k.Type), []byte(k.Bucket), []byte(k.Key))
}
