package storage

import (
	"encoding/binary"

	"github.com/ringd/ringd/internal/base/sortkey"
)

// changeLogsName is the prefix under which a partition's change logs are stored among the vnode's
// metadata.
const changeLogsName = "changes."

// ChangeLogsRange returns the range of all change logs of a partition.
func ChangeLogsRange(partition uint32) (lower, upper []byte) {
	lower = AppendPartitionMetaKey(nil, partition, changeLogsName)
	return lower, prefixEnd(lower)
}

// ChangeLogRange returns the range of the change log of a bucket type. The log's header is stored at the lower bound.
func ChangeLogRange(partition uint32, bucketType []byte) (lower, upper []byte) {
	lower = sortkey.Append(AppendPartitionMetaKey(nil, partition, changeLogsName), bucketType)
	return lower, prefixEnd(lower)
}

// ChangeDotBytes is the size of the dot (actor and counter) at the end of a change log entry's key.
const ChangeDotBytes = 16

// ChangeKey returns the key of the change log entry with the dot (actor, counter). The argument log
// is the key of the log's header.
//
//	header  'p' | partition (4B) | "changes." | bucket type (sortkey)
//	entry   the header's key | actor (8B) | counter (8B)
func ChangeKey(log []byte, actor, counter uint64) []byte {
	return AppendChangeKey(make([]byte, 0, len(log)+ChangeDotBytes), log, actor, counter)
}

// AppendChangeKey appends what ChangeKey returns.
func AppendChangeKey(dst, log []byte, actor, counter uint64) []byte {
	key := append(dst, log...)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(key, actor), counter)
}

// CounterOfChange returns the counter in a key that ChangeKey wrote.
func CounterOfChange(key []byte) uint64 { return binary.BigEndian.Uint64(key[len(key)-8:]) }
