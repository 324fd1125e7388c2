package checks

import (
	"cmp"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/counts"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// KeyFrom checks a key and translates it. It takes names of any length, because the key may have been
// stored under a higher key_bytes_max. A request that may create the key also needs [KeyLength].
func KeyFrom(k *ringdv1.Key, limits state.Settings) (replica.Key, error) {
	if k == nil {
		return replica.Key{}, replica.Invalid("key", "is missing")
	}
	typeName, err := checkBucket(k.BucketType, k.Bucket, limits)
	if err != nil {
		return replica.Key{}, err
	}
	if len(k.Key) == 0 {
		return replica.Key{}, replica.Invalid("key", "is empty: use 1 to %d bytes", limits.KeyBytesMax)
	}
	names := string(k.Bucket) + string(k.Key) // bucket and key share one allocation
	return replica.Key{Type: typeName, Bucket: names[:len(k.Bucket)], Key: names[len(k.Bucket):]}, nil
}

// KeyLength returns an error if the name of k, or of its bucket, exceeds key_bytes_max.
func KeyLength(k replica.Key, limits state.Settings) error {
	return cmp.Or(nameLength("bucket", len(k.Bucket), limits), nameLength("key", len(k.Key), limits))
}

func nameLength(field string, bytes int, limits state.Settings) error {
	if bytes <= limits.KeyBytesMax {
		return nil
	}
	return replica.Invalid(field, "has %d bytes, above the limit of %d (key_bytes_max)", bytes, limits.KeyBytesMax)
}

// NameBytesMax bounds the names in requests that create no key, but that send these names to all
// partitions or leave a record of them. It is far above the default of key_bytes_max, so that such
// requests still reach the keys that were stored before that setting was lowered.
func NameBytesMax(limits state.Settings) int { return max(limits.KeyBytesMax, 64<<10) }

// BucketFrom validates the names of a bucket and its type. It returns them as a replica.Key whose
// Key field is empty.
func BucketFrom(typeName string, bucket []byte, limits state.Settings) (replica.Key, error) {
	typeName, err := checkBucket(typeName, bucket, limits)
	if err != nil {
		return replica.Key{}, err
	}
	if len(bucket) > NameBytesMax(limits) {
		return replica.Key{}, nameLength("bucket", len(bucket), limits)
	}
	return replica.Key{Type: typeName, Bucket: string(bucket)}, nil
}

// checkBucket checks the names of a bucket and its type. It returns the name of the type, which may be the default.
func checkBucket(typeName string, bucket []byte, limits state.Settings) (string, error) {
	typeName, err := TypeFrom(typeName)
	if err != nil {
		return "", err
	}
	if len(bucket) == 0 {
		return "", replica.Invalid("bucket", "is empty: use 1 to %d bytes", limits.KeyBytesMax)
	}
	return typeName, nil
}

// TypeFrom checks the name of a bucket type. An empty name stands for the default type.
func TypeFrom(name string) (string, error) {
	if name == "" {
		return replica.DefaultBucketType, nil
	}
	if len(name) > replica.MaxTypeNameBytes {
		return "", replica.Invalid("bucket_type", "has %d bytes, above the limit of %d",
			len(name), replica.MaxTypeNameBytes)
	}
	return name, nil
}

// TriFrom translates an optional flag. Nil stands for the bucket type's default.
func TriFrom(b *bool) replica.Tri {
	switch {
	case b == nil:
		return replica.Default
	case *b:
		return replica.On
	}
	return replica.Off
}

// TimeoutFrom checks a timeout. It returns 0 if the request names none.
func TimeoutFrom(d *durationpb.Duration) (time.Duration, error) {
	if d == nil {
		return 0, nil
	}
	if err := d.CheckValid(); err != nil || d.AsDuration() <= 0 {
		return 0, replica.Invalid("timeout", "is %v: it has to be above 0", d.AsDuration())
	}
	return d.AsDuration(), nil
}

// TTLFrom returns how long a value lives, or 0 if the request sets no TTL.
func TTLFrom(field string, d *durationpb.Duration) (time.Duration, error) {
	if d == nil {
		return 0, nil
	}
	if err := d.CheckValid(); err != nil || d.AsDuration() < 0 || d.AsDuration() > replica.TTLMax {
		return 0, replica.Invalid(field, "is %v: use 0 to %v", d.AsDuration(), replica.TTLMax)
	}
	return d.AsDuration(), nil
}

// ParseQuorumFields validates quorum fields of a request, such as r or w, and stores each in its
// QuorumField.To. An error names the invalid field.
func ParseQuorumFields(fields ...QuorumField) error {
	for _, f := range fields {
		if f.From == nil {
			*f.To = replica.Unset
			continue
		}
		// Clone the name: if the error referred to f.Name, escape analysis would move *f.To to the heap.
		c, err := counts.From(strings.Clone(f.Name), f.From)
		if err != nil {
			return err
		}
		*f.To = c
	}
	return nil
}

// QuorumField pairs a quorum field of a request, such as r or w, with its destination.
type QuorumField struct {
	Name string
	From *ringdv1.Count
	To   *replica.Count
}

// WriteOptionsFrom checks the options of a write, which may be nil, and translates them.
func WriteOptionsFrom(o *ringdv1.WriteOptions) (replica.Options, error) {
	out := replica.Options{}
	if o == nil {
		return out, nil
	}
	out.Sloppy = TriFrom(o.Sloppy)
	err := ParseQuorumFields(
		QuorumField{Name: "w", From: o.W, To: &out.W},
		QuorumField{Name: "pw", From: o.Pw, To: &out.PW}, QuorumField{Name: "dw", From: o.Dw, To: &out.DW})
	if err == nil {
		out.Timeout, err = TimeoutFrom(o.Timeout)
	}
	return out, err
}

// RequestIDFrom checks the client's request id. If the client sent none, it makes a new one.
func RequestIDFrom(b []byte) (causal.RequestID, error) {
	var id causal.RequestID
	switch len(b) {
	case 0:
		return NewRequestID(), nil
	case len(id):
		copy(id[:], b)
		if id != (causal.RequestID{}) {
			return id, nil
		}
		return id, replica.Invalid("request_id", "is all zeros: use 16 random bytes")
	}
	return id, replica.Invalid("request_id",
		"has %d bytes: use an id of 16 bytes or an idempotency key of %d to %d, and the same one for every retry",
		len(b), IdempotencyKeyBytesMin, IdempotencyKeyBytesMax)
}

// NewRequestID returns a random request id that begins with the current time.
func NewRequestID() causal.RequestID {
	var random [10]byte
	_, _ = rand.Read(random[:]) // this never returns an error
	return causal.NewRequestID(clock.Wall(), random)
}

// Value returns an error if value exceeds value_bytes_max.
func Value(value []byte, limits state.Settings) error {
	if len(value) > limits.ValueBytesMax {
		return replica.Invalid("value", "has %d bytes, above the limit of %d (value_bytes_max)",
			len(value), limits.ValueBytesMax)
	}
	return nil
}

// MetaFrom checks the metadata of a value, and returns it sorted by name.
func MetaFrom(m map[string]string, contentType string, limits state.Settings) ([]causal.Meta, error) {
	size := len(contentType)
	meta := make([]causal.Meta, 0, len(m))
	for k, v := range m {
		if k == "" {
			return nil, replica.Invalid("metadata", "has an empty name")
		}
		size += len(k) + len(v)
		meta = append(meta, causal.Meta{Key: k, Value: v})
	}
	if size > limits.MetadataBytesMax {
		return nil, replica.Invalid("metadata",
			"has %d bytes, content type included, above the limit of %d (metadata_bytes_max)",
			size, limits.MetadataBytesMax)
	}
	if len(meta) == 0 {
		return nil, nil
	}
	slices.SortFunc(meta, func(a, b causal.Meta) int { return strings.Compare(a.Key, b.Key) })
	return meta, nil
}

// SiblingsTo translates siblings for a client. If headOnly is set, it leaves out the values.
func SiblingsTo(o causal.Object, headOnly bool) []*ringdv1.Sibling {
	out := make([]*ringdv1.Sibling, len(o.Siblings))
	for i := range o.Siblings {
		out[i] = new(ringdv1.Sibling)
		SetSibling(out[i], &o.Siblings[i], headOnly)
	}
	return out
}

// SetSibling fills in an empty protobuf Sibling from s. If headOnly is set, it leaves out the
// value.
func SetSibling(to *ringdv1.Sibling, s *causal.Sibling, headOnly bool) {
	to.ValueSize = uint64(s.ValueSize)
	to.ContentType = s.ContentType
	to.Metadata = MetaTo(s.Meta)
	to.ModifiedUnixMs = s.Time.Time().UnixMilli()
	to.ExpiryUnixMs = s.Expiry
	to.Tombstone = s.Tombstone
	to.Version = VersionOf(s)
	if !headOnly {
		to.Value = s.Value
	}
}

// VersionOf returns the version number of s if it is the value of a strict (linearizable) key, and
// 0 otherwise.
func VersionOf(s *causal.Sibling) uint64 {
	if s.State == nil {
		return 0
	}
	return uint64(s.State.Version)
}

// MetaTo translates the metadata of a value for a client.
func MetaTo(meta []causal.Meta) map[string]string {
	if len(meta) == 0 {
		return nil
	}
	out := make(map[string]string, len(meta))
	for _, m := range meta {
		out[m.Key] = m.Value
	}
	return out
}
