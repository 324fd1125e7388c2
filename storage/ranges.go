package storage

import (
	"bytes"
	"encoding/binary"

	"github.com/ringd/ringd/internal/base/sortkey"
)

// AllRange returns the range of all keys. Every key begins with a letter that names its keyspace.
func AllRange() Range { return Range{Lower: []byte{0}, Upper: []byte{0xff}} }

// DataRange returns the range of the objects of a partition.
func DataRange(partition uint32) (lower, upper []byte) {
	lower = appendHead(nil, spaceData, partition)
	return lower, prefixEnd(lower)
}

// TypeRange returns the range of the objects of a bucket type in a partition.
func TypeRange(partition uint32, bucketType []byte) (lower, upper []byte) {
	lower = sortkey.Append(appendHead(nil, spaceData, partition), bucketType)
	return lower, prefixEnd(lower)
}

// TypeRanges returns the ranges of a bucket type's objects, large values, tombstone index and
// secondary indexes in a partition. The other indexes are not ordered by bucket type.
func TypeRanges(partition uint32, bucketType []byte) []Range {
	var out []Range
	for _, space := range []byte{spaceData, spaceGraves, spaceTerms, spaceValues} {
		lower := sortkey.Append(appendHead(nil, space, partition), bucketType)
		out = append(out, Range{lower, prefixEnd(lower)})
	}
	return out
}

// BucketRange returns the range of the objects of a bucket in a partition. They are in the byte
// order of their keys.
func BucketRange(partition uint32, bucketType, bucket []byte) (lower, upper []byte) {
	lower = sortkey.Append(sortkey.Append(appendHead(nil, spaceData, partition), bucketType), bucket)
	return lower, prefixEnd(lower)
}

// BucketsRange returns the range of the objects of all buckets whose names begin with prefix.
func BucketsRange(partition uint32, bucketType, prefix []byte) (lower, upper []byte) {
	lower, _ = TypeRange(partition, bucketType)
	lower = sortkey.AppendPrefix(lower, prefix)
	return lower, prefixEnd(lower)
}

// BucketRanges returns the ranges of a bucket's objects, large values and tombstone index entries
// in a partition, and of its entries in the given secondary indexes.
func BucketRanges(partition uint32, bucketType, bucket string, indexes []string) (out []Range) {
	for _, space := range []byte{spaceData, spaceGraves, spaceValues} {
		lower := sortkey.Append(sortkey.Append(appendHead(nil, space, partition), []byte(bucketType)), []byte(bucket))
		out = append(out, Range{lower, prefixEnd(lower)})
	}
	for _, index := range indexes {
		lower, upper := TermsRange(partition, bucketType, index, bucket)
		out = append(out, Range{lower, upper})
	}
	return out
}

// ObjectsRange returns the range of the objects of a bucket whose keys begin with prefix.
func ObjectsRange(partition uint32, bucketType, bucket, prefix []byte) (lower, upper []byte) {
	lower, _ = BucketRange(partition, bucketType, bucket)
	lower = sortkey.AppendPrefix(lower, prefix)
	return lower, prefixEnd(lower)
}

// KeysRange returns the range of the objects of a bucket whose keys are in [from, to). An empty
// upper key means no upper bound.
func KeysRange(partition uint32, bucketType, bucket, from, to []byte) (lower, upper []byte) {
	if len(to) == 0 {
		_, upper = BucketRange(partition, bucketType, bucket)
	} else {
		upper = AppendDataKey(nil, partition, bucketType, bucket, to)
	}
	return AppendDataKey(nil, partition, bucketType, bucket, from), upper
}

// ValueRange returns the range of one object's large values, which are stored in separate records.
func ValueRange(partition uint32, bucketType, bucket, key []byte) (lower, upper []byte) {
	lower = appendObjectKey(nil, spaceValues, partition, bucketType, bucket, key)
	return lower, prefixEnd(lower)
}

// HintRange returns the range of the hints that a partition keeps for a replica slot.
func HintRange(partition uint32, slot uint8) (lower, upper []byte) {
	lower = append(appendHead(nil, spaceHints, partition), slot)
	return lower, prefixEnd(lower)
}

// TreeRange returns the range of the Merkle tree entries in the leaves [from, to). The argument
// class selects one of the partition's trees.
func TreeRange(partition uint32, class uint8, from, to uint32) (lower, upper []byte) {
	head := append(appendHead(nil, spaceTree, partition), class)
	lower = binary.BigEndian.AppendUint32(bytes.Clone(head), from)
	return lower, binary.BigEndian.AppendUint32(head, to)
}

// GraveRange returns the range of a partition's index of tombstones (see AppendGraveKey).
func GraveRange(partition uint32) (lower, upper []byte) {
	lower = appendHead(nil, spaceGraves, partition)
	return lower, prefixEnd(lower)
}

// ExpiryRange returns the range of the index entries of objects that expire before millis.
func ExpiryRange(partition uint32, millis int64) (lower, upper []byte) {
	lower = appendHead(nil, spaceExpiry, partition)
	return lower, binary.BigEndian.AppendUint64(bytes.Clone(lower), uint64(millis))
}

// UnsettledTime is the time under which the expiry index lists the keys that still hold state of a
// transaction. It sorts after all real times.
const UnsettledTime = -1

// UnsettledRange returns the range of the expiry index's entries for keys that still hold state of
// a transaction (see UnsettledTime).
func UnsettledRange(partition uint32) (lower, upper []byte) {
	head, lower := ExpiryRange(partition, UnsettledTime)
	return lower, prefixEnd(head)
}

// Range is [Lower, Upper).
type Range struct{ Lower, Upper []byte }

// Contains reports whether key lies in r.
func (r Range) Contains(key []byte) bool {
	return bytes.Compare(r.Lower, key) <= 0 && bytes.Compare(key, r.Upper) < 0
}

// Intersect returns the parts of the other ranges that lie in r.
func (r Range) Intersect(others []Range) []Range {
	var parts []Range
	for _, other := range others {
		lower := max(string(r.Lower), string(other.Lower))
		upper := min(string(r.Upper), string(other.Upper))
		if lower < upper {
			parts = append(parts, Range{[]byte(lower), []byte(upper)})
		}
	}
	return parts
}

// Overlaps reports whether r has a key in common with one of the other ranges.
func (r Range) Overlaps(others []Range) bool { return len(r.Intersect(others)) > 0 }

// ValuesRange returns the range of a partition's large values, which are stored separately from
// their objects.
func ValuesRange(partition uint32) Range { return rangesOf(partition, []byte{spaceValues})[0] }

// PartitionMetaRanges returns the ranges of a vnode's metadata (see AppendPartitionMetaKey), without
// its change logs.
func PartitionMetaRanges(partition uint32) []Range {
	head := appendHead(nil, spacePartition, partition)
	logsLower, logsUpper := ChangeLogsRange(partition)
	return []Range{{head, logsLower}, {logsUpper, prefixEnd(head)}}
}

// JointsRange returns the range of the records of joint writes (see JointKey).
func JointsRange() Range {
	lower := AppendMetaKey(nil, jointPrefix)
	return Range{lower, prefixEnd(lower)}
}

// partitionSpaces are the keyspaces that are divided by partition.
var partitionSpaces = []byte{
	spaceData, spaceExpiry, spaceGraves, spaceHints, spaceTerms, spacePartition, spaceTree, spaceValues,
}

// DerivedRanges returns the ranges of everything in a partition except objects and hints: the
// indexes, and the vnode's metadata.
func DerivedRanges(partition uint32) []Range {
	return rangesOf(partition, []byte{spaceExpiry, spaceGraves, spaceTerms, spacePartition, spaceTree})
}

// HeldRanges returns the ranges of a partition's objects and of their indexes. They exclude hints
// and the vnode's metadata.
func HeldRanges(partition uint32) []Range {
	return rangesOf(partition, []byte{spaceData, spaceExpiry, spaceGraves, spaceTerms, spaceTree, spaceValues})
}

// PartitionRanges returns the ranges of everything that belongs to a partition, including the
// vnode's metadata. To drop a partition but keep some metadata, set it again after the DeleteRange
// in the same batch.
func PartitionRanges(partition uint32) []Range { return rangesOf(partition, partitionSpaces) }

func rangesOf(partition uint32, spaces []byte) []Range {
	var out []Range
	for _, space := range spaces {
		lower := appendHead(nil, space, partition)
		out = append(out, Range{lower, prefixEnd(lower)})
	}
	return out
}

// Successor returns the least key above key.
func Successor(key []byte) []byte { return append(bytes.Clone(key), 0) }

// prefixEnd returns the least key above all keys that begin with prefix. Such a key always exists,
// because the first byte of every prefix names a keyspace and is below 0xff.
func prefixEnd(prefix []byte) []byte {
	end := bytes.Clone(prefix)
	for i := len(end) - 1; i >= 0; i-- {
		if end[i] < 0xff {
			end[i]++
			return end[:i+1]
		}
	}
	panic("storage: key prefix has no upper bound")
}

// noPartition is a number above all partitions.
const noPartition = 1<<32 - 1

// SentinelKeys returns one key in each keyspace that is divided by partition, outside of all
// partitions. A member stores a value under each key, and checks it later to find out whether the
// keyspace was emptied or replaced.
func SentinelKeys() [][]byte {
	var keys [][]byte
	for _, space := range partitionSpaces {
		// Skip spaceTerms: stores created by older releases have no sentinel there, and would look
		// corrupt.
		if space != spaceTerms {
			keys = append(keys, appendHead(nil, space, noPartition))
		}
	}
	return keys
}
