package records

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
)

// PartitionKey returns the key of a record that describes a partition as a whole. Existing data
// directories contain the names of these records, so a name must never change.
func PartitionKey(id ring.PartitionID, name string) []byte {
	return storage.AppendPartitionMetaKey(make([]byte, 0, 16), uint32(id), name)
}

// DataKey returns the key under which the storage engine has the object of k.
func DataKey(id ring.PartitionID, k replica.Key) []byte { return AppendDataKey(nil, id, k) }

// AppendDataKey appends the DataKey of k to dst.
func AppendDataKey(dst []byte, id ring.PartitionID, k replica.Key) []byte {
	return storage.AppendDataKey(dst, uint32(id), []byte(k.Type), []byte(k.Bucket), []byte(k.Key))
}

// ParseDataKey is the inverse of DataKey.
func ParseDataKey(key []byte) (replica.Key, error) {
	parsed, err := storage.ParseDataKey(key)
	return KeyOf(parsed), err
}

// KeyOf copies a key that package storage has parsed.
func KeyOf(k storage.DataKey) replica.Key {
	return replica.Key{Type: string(k.BucketType), Bucket: string(k.Bucket), Key: string(k.Key)}
}

// ValueKey returns the storage key of k's large value with the dot d. Large values are stored
// separately from their object.
func ValueKey(id ring.PartitionID, k replica.Key, d causal.Dot) []byte {
	return storage.AppendValueKey(nil, uint32(id), []byte(k.Type), []byte(k.Bucket), []byte(k.Key),
		uint64(d.Actor), d.Counter)
}

// ValueRange returns the range of storage keys that holds k's large values, each of which has a record of its own.
func ValueRange(id ring.PartitionID, k replica.Key) (lower, upper []byte) {
	return storage.ValueRange(uint32(id), []byte(k.Type), []byte(k.Bucket), []byte(k.Key))
}

// GraveKey returns the storage key of k's entry in the index of records that await removal:
// tombstones and exactly-once increments. This index is called the reap index, and package storage
// calls its entries graves.
func GraveKey(id ring.PartitionID, k replica.Key) []byte {
	return storage.AppendGraveKey(nil, uint32(id), []byte(k.Type), []byte(k.Bucket), []byte(k.Key))
}

// ExpiryKey returns the key of k's entry in the expiry index. Millis is when k's last value
// expires, in Unix milliseconds.
func ExpiryKey(id ring.PartitionID, millis int64, k replica.Key) []byte {
	return storage.AppendExpiryKey(nil, uint32(id), millis, []byte(k.Type), []byte(k.Bucket), []byte(k.Key))
}

// UnsettledKey returns the storage key of k's entry in the index of keys that hold state of an
// unfinished transaction.
func UnsettledKey(id ring.PartitionID, k replica.Key) []byte {
	return ExpiryKey(id, storage.UnsettledTime, k)
}

// AfterType returns a key that sorts after all keys of a bucket type, and before those of the next type.
func AfterType(bucketType string) replica.Key { return replica.Key{Type: bucketType + "\x00"} }

// Clamp returns key if it lies between lower and upper, and otherwise the nearer of these two.
func Clamp(key, lower, upper []byte) []byte {
	return []byte(min(max(string(key), string(lower)), string(upper)))
}
