package membertest

import (
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore"
)

// Key returns a key of the bucket "b" of the default type.
func Key(name string) replica.Key {
	return replica.Key{Type: replica.DefaultBucketType, Bucket: "b", Key: name}
}

// Serial makes keys, dots and request ids unique.
var Serial atomic.Uint64

// KeyIn returns a new key of a partition. Later keys sort after earlier ones.
func KeyIn(m *Member, bucketType string, p ring.PartitionID) replica.Key {
	for {
		k := replica.Key{Type: bucketType, Bucket: "b", Key: fmt.Sprintf("%09d", Serial.Add(1))}
		if m.State().Partition(k) == p {
			return k
		}
	}
}

// AllOwners makes a request wait for all owners, however busy the machine is.
var AllOwners = replica.Options{R: replica.All, W: replica.All, Sloppy: replica.Off, Timeout: time.Minute}

// WriteOf returns a write with a new request id, which waits for all owners.
func WriteOf(k replica.Key, value string) replica.Write {
	w := replica.Write{Key: k, Value: []byte(value), Options: AllOwners}
	binary.BigEndian.PutUint64(w.Request[:], Serial.Add(1))
	return w
}

// Put writes a value to all owners.
func Put(t *testing.T, m *Member, k replica.Key, value string) {
	t.Helper()
	expect.NoError(t, expect.ErrOf(m.Write(t.Context(), WriteOf(k, value))))
}

// Get reads a key from all owners.
func Get(t *testing.T, m *Member, k replica.Key) causal.Object {
	t.Helper()
	r, err := m.Get(t.Context(), replica.Get{Key: k, Options: AllOwners})
	expect.NoError(t, err)
	return r.Object
}

// Values returns the values of a key, without its tombstones.
func Values(t *testing.T, m *Member, k replica.Key) (all []string) {
	t.Helper()
	for _, s := range Get(t, m, k).Siblings {
		if !s.Tombstone {
			all = append(all, string(s.Value))
		}
	}
	return all
}

// Object returns an encoded object of a new actor, with a value of the given size.
func Object(size int) []byte {
	dot := causal.Dot{Actor: replica.NewActor(Serial.Add(1)<<8, 1), Counter: 1}
	return causal.AppendObject(nil, causal.Object{
		Context: causal.Vector{causal.Entry(dot)}, Siblings: []causal.Sibling{{Dot: dot, Value: make([]byte, size), ValueSize: size}},
	})
}

// StoreAt stores a new object at a single owner.
func StoreAt(t *testing.T, m *Member, k replica.Key) {
	t.Helper()
	expect.NoError(t, FailureOf(Ask(t, m, m, m.State().Partition(k), replica.Store{Key: k, Object: Object(1)})))
}

// Holds reports whether the store of m has a record for k.
func Holds(m *Member, k replica.Key) bool {
	return expect.ErrOf(m.Store.Engine().Get(DataKey(m.State().Partition(k), k))) == nil
}

// DataKey returns the key of the record for k in a store.
func DataKey(p ring.PartitionID, k replica.Key) []byte {
	return storage.AppendDataKey(nil, uint32(p), []byte(k.Type), []byte(k.Bucket), []byte(k.Key))
}

// SetRecord writes to a store without the knowledge of any vnode.
func SetRecord(t *testing.T, store storage.Engine, key, value []byte) {
	t.Helper()
	b := new(storage.Batch)
	b.Set(key, value)
	expect.NoError(t, expect.ErrOf(store.Apply(b)))
}

// OpenStoreIn opens a store, which is closed at the end of the test.
func OpenStoreIn(t *testing.T, dir string) *pebblestore.Store {
	t.Helper()
	o := pebblestore.DefaultOptions()
	o.Logger = Discard
	store, err := pebblestore.Open(dir, o)
	expect.NoError(t, err)
	t.Cleanup(func() { expect.NoError(t, store.Close()) })
	return store
}

// ProtoKey returns k as a client sends it.
func ProtoKey(k replica.Key) *ringdv1.Key {
	return &ringdv1.Key{BucketType: k.Type, Bucket: []byte(k.Bucket), Key: []byte(k.Key)}
}

// KeyInBucket returns the key "k" of a bucket of the default type.
func KeyInBucket(bucket string) *ringdv1.Key {
	return &ringdv1.Key{Bucket: []byte(bucket), Key: []byte("k")}
}
