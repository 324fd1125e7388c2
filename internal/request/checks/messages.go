package checks

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// BucketRange returns the scope of an access check for one bucket, or of the whole type if bucket is empty.
func BucketRange(bucketType, bucket string) account.Range {
	return account.Range{Type: cmp.Or(bucketType, replica.DefaultBucketType), Bucket: account.Bucket(bucket)}
}

// KeyRequest is a request for one key.
type KeyRequest interface{ GetKey() *ringdv1.Key }

// BucketRequest is a message that names a bucket, or a whole bucket type.
type BucketRequest interface {
	GetBucketType() string
	GetBucket() []byte
}

// NamedBucket returns the bucket, or the whole bucket type, that r names.
func NamedBucket[Q BucketRequest](r Q) account.Range {
	return BucketRange(r.GetBucketType(), string(r.GetBucket()))
}

// UncheckedKey returns the key that k names. It checks nothing.
func UncheckedKey(k *ringdv1.Key) replica.Key {
	on := NamedBucket(k)
	return replica.Key{Type: on.Type, Bucket: string(on.Bucket), Key: string(k.GetKey())}
}

// FirstKey returns the first key that a transaction names, or nil if there is none.
func FirstKey(r *ringdv1.TransactRequest) (k *ringdv1.Key) {
	if len(r.GetConditions()) > 0 {
		k = r.Conditions[0].GetKey()
	} else if len(r.GetOperations()) > 0 {
		k, _ = KeyOfOperation(r.Operations[0])
	}
	return k
}

// KeyOfOperation returns the key that an operation names, and what the operation does to it.
func KeyOfOperation(op *ringdv1.TransactRequest_Operation) (*ringdv1.Key, account.Action) {
	switch kind := op.GetKind().(type) {
	case *ringdv1.TransactRequest_Operation_Put:
		return kind.Put.GetKey(), account.Write
	case *ringdv1.TransactRequest_Operation_Patch:
		return kind.Patch.GetKey(), account.Write
	case *ringdv1.TransactRequest_Operation_Delete:
		return kind.Delete, account.Write
	}
	return op.GetGet(), account.Read
}

// OnlyReads reports whether a transaction writes no key.
func OnlyReads(r *ringdv1.TransactRequest) bool {
	return !slices.ContainsFunc(r.GetOperations(), func(op *ringdv1.TransactRequest_Operation) bool {
		_, action := KeyOfOperation(op)
		return action == account.Write
	})
}

// IsAtMostOnce reports whether o asks for at-most-once delivery.
func IsAtMostOnce(o *ringdv1.WriteOptions) bool {
	return o.GetDelivery() == ringdv1.Delivery_DELIVERY_AT_MOST_ONCE
}

// Delivery returns an error if d is not a known delivery guarantee.
func Delivery(d ringdv1.Delivery) error {
	if d < 0 || d > ringdv1.Delivery_DELIVERY_EXACTLY_ONCE {
		return replica.Invalid("delivery", "is %d, which is not a delivery guarantee that this member supports", d)
	}
	return nil
}

// InsertKey returns the key for an insert: the prefix, the id's timestamp, and a hash of the id. The
// hash keeps a caller from targeting an existing key, so if_absent reveals nothing to a caller
// without the read grant.
func InsertKey(prefix []byte, id causal.RequestID) []byte {
	hash := sha256.Sum256(id[:])
	return hex.AppendEncode(hex.AppendEncode(slices.Clip(prefix), id[:8]), hash[:8])
}
