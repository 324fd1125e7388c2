package memberindex

import (
	"encoding/binary"

	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
)

// Keys is the name of the index of an ordered type's keys. No secondary index has that name.
const Keys = ""

// Generation numbers the builds of one vnode's indexes.
type Generation uint32

// Share names the entries that one vnode has written to an index in one generation.
type Share struct {
	Type, Index string
	Partition   ring.PartitionID
	Generation  Generation
}

// suffixBytes is the size of the partition and the generation at the end of each key.
const suffixBytes = 2 + 4

// These names take the place of a bucket type and of an index in the keys that are not entries.
const (
	noType      = ""
	retiredName = "retired"
	statusName  = "status"
)

// AppendKey appends the storage key of an entry. Its four names are parts of a sortkey.
//
//	+-----+-------------+-------+--------+------+----------------+-----------------+
//	| 'o' | bucket type | index | bucket | name | partition (2B) | generation (4B) |
//	+-----+-------------+-------+--------+------+----------------+-----------------+
func (s Share) AppendKey(dst []byte, bucket, name string) []byte {
	return s.appendSuffix(storage.AppendMemberIndexPrefix(dst, s.Type, s.Index, bucket, name))
}

// RetiredKey returns the storage key of the mark that makes a [Sweep] delete the share's entries.
func (s Share) RetiredKey() []byte {
	return s.appendSuffix(storage.AppendMemberIndexPrefix(nil, noType, retiredName, s.Type, s.Index))
}

// StatusKey returns the storage key under which a vnode lists its shares.
func StatusKey(id ring.PartitionID) []byte {
	return Share{Partition: id}.appendSuffix(storage.AppendMemberIndexPrefix(nil, noType, statusName))
}

func (s Share) appendSuffix(key []byte) []byte {
	key = binary.BigEndian.AppendUint16(key, uint16(s.Partition))
	return binary.BigEndian.AppendUint32(key, uint32(s.Generation))
}

// ownerOf returns the partition and the generation of a key of this keyspace.
func ownerOf(key []byte) (ring.PartitionID, Generation) {
	suffix := key[len(key)-suffixBytes:]
	return ring.PartitionID(binary.BigEndian.Uint16(suffix)), Generation(binary.BigEndian.Uint32(suffix[2:]))
}

// PartitionOf returns the partition of a key that a vnode has written, in any keyspace.
func PartitionOf(key []byte) ring.PartitionID {
	if !storage.IsMemberIndexKey(key) {
		return ring.PartitionID(storage.PartitionOf(key))
	}
	id, _ := ownerOf(key)
	return id
}
