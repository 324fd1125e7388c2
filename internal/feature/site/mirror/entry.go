package mirror

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/internal/feature/site/mirror/mirrorpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// stampedKey is a key with a hash that identifies its value (see stampOf).
type stampedKey struct {
	key   replica.Key
	stamp uint64
	// valueBytes is the size of the value, or 0 if the source does not tell it.
	valueBytes int
}

func entryOf(key replica.Key, register causal.Object) stampedKey {
	e := stampedKey{key: key, stamp: stampOf(register)}
	if s := register.State(); s != nil {
		e.valueBytes = s.ValueSize
	}
	return e
}

func (e stampedKey) bytes() int { return len(e.key.Bucket) + len(e.key.Key) + e.valueBytes }

// stampOf returns a hash that identifies the write of a strict key's value, or 0 if there is no
// value. A mirrored copy has the same stamp as its original, although its version differs.
func stampOf(register causal.Object) uint64 {
	s := register.State()
	if s == nil || s.Tombstone {
		return 0
	}
	fields := append(make([]byte, 0, 40), s.Request[:]...)
	for _, n := range [...]uint64{uint64(s.Time), uint64(s.Expiry), uint64(s.ValueSize)} {
		fields = binary.BigEndian.AppendUint64(fields, n)
	}
	return max(1, xxhash.Sum64(fields))
}

func digestOf(entries []stampedKey) uint64 {
	var fields []byte
	for _, e := range entries {
		for _, n := range [...]uint64{xxhash.Sum64String(e.key.Bucket), xxhash.Sum64String(e.key.Key), e.stamp} {
			fields = binary.BigEndian.AppendUint64(fields, n)
		}
	}
	return xxhash.Sum64(fields)
}

func packKey(k replica.Key) *mirrorpb.Key {
	return &mirrorpb.Key{Bucket: []byte(k.Bucket), Key: []byte(k.Key)}
}

// unpackKey returns a key of the job's type, or the zero Key if k has no bucket.
func (j *Job) unpackKey(k *mirrorpb.Key) replica.Key {
	if len(k.GetBucket()) == 0 {
		return replica.Key{}
	}
	return replica.Key{Type: j.Type.Name, Bucket: string(k.Bucket), Key: string(k.Key)}
}

// unpackStoredKey is like unpackKey, but rejects an empty bucket or key. It is for keys that will
// be read or written.
func (j *Job) unpackStoredKey(k *mirrorpb.Key) (replica.Key, error) {
	if len(k.GetBucket()) == 0 || len(k.GetKey()) == 0 {
		return replica.Key{}, malformed("an empty key")
	}
	return j.unpackKey(k), nil
}

func (e stampedKey) pack() *mirrorpb.Entry {
	return &mirrorpb.Entry{Key: packKey(e.key), Stamp: e.stamp, ValueBytes: uint32(e.valueBytes)}
}

func (j *Job) unpackEntries(packed []*mirrorpb.Entry) ([]stampedKey, error) {
	entries := make([]stampedKey, len(packed))
	for i, e := range packed {
		key, err := j.unpackStoredKey(e.Key)
		if err != nil {
			return nil, err
		}
		entries[i] = stampedKey{key, e.Stamp, int(e.ValueBytes)}
	}
	return entries, nil
}

func malformed(what string) error {
	return replica.Errorf(replica.KindInvalid, "mirror protocol error: the other site has sent %s", what)
}
